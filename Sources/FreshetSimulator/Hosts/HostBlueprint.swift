import FreshetCore
import FreshetOverlay
import FreshetStages
import FreshetWire

/// What hosts of a scenario need to know to begin.
struct HostBlueprint {
    let scenario: Scenario
    /// What the hosts of a fault sweep share.
    let sweep: SweepState?
    /// The source of the stream, as a node.
    let source: Int32
    /// Each station's index among the scenario's hosts, and its segment on each path.
    private let stations: [(plan: Int, segments: AttachmentIndices)]
    /// Receivers in all.
    let receiverCount: Int
    /// The stream's SSRC, lowest bit 0.
    let ssrc: UInt32
    /// The first packet's number.
    let firstNumber: Int64
    /// The round trip between the source and each station with idle links.
    let roundTrips: [Nanoseconds]
    /// The least time from a station's request to an answer from anybody.
    private let leastRoundTrips: [Nanoseconds]
    private let random: PRNG

    /// Of `scenario`, laid out as `net`.
    init(_ scenario: Scenario, _ net: Topology, sweep: SweepState? = nil, random: PRNG) {
        var random = random
        self.sweep = sweep
        self.scenario = scenario
        source = net.source
        stations = net.stations.map { station in
            var segments = AttachmentIndices()
            for path in 0..<station.attachments.count where station.attachments[path] >= 0 {
                segments.set(net.attachments[Int(station.attachments[path])].segment, path: path)
            }
            return (Int(station.plan), segments)
        }
        receiverCount = net.stations.count { $0.role == .receiver }
        ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        // Anywhere in the 16 bits, so that wraps come at every age.
        firstNumber = Int64(random.below(65_536))
        let source = source
        roundTrips = net.stations.indices.map {
            net.delay(source, Int32($0), scenario) + net.delay(Int32($0), source, scenario)
        }
        leastRoundTrips = net.stations.indices.map { index in
            let plan = scenario.hosts[Int(net.stations[index].plan)]
            let attachmentIndices = net.stations[index].attachments
            let hasNeighbours = (0..<attachmentIndices.count).contains { path in
                attachmentIndices[path] >= 0
                    && net.segments[Int(net.attachments[Int(attachmentIndices[path])].segment)].receiverCount
                        > 1
            }
            let local = (plan.up.delay + plan.down.delay) * 2
            let distant =
                net.delay(source, Int32(index), scenario) + net.delay(Int32(index), source, scenario)
            return hasNeighbours ? min(local, distant) : distant
        }
        self.random = random
    }

    /// The numbers of all hosts.
    var hosts: Range<Int32> { 0..<Int32(stations.count) }

    /// What `host` is.
    func plan(of host: Int32) -> HostPlan { scenario.hosts[stations[Int(host)].plan] }

    /// The paths that `host` is attached to.
    func paths(of host: Int32) -> [Int] {
        let segments = stations[Int(host)].segments
        return (0..<segments.count).filter { segments[$0] >= 0 }
    }

    /// The address of `host` on one of its paths.
    func address(of host: Int32, path: Int, _ channel: Channel) -> PeerAddress {
        SimulatedAddress.host(
            PeerNumber.make(node: host, path: path), on: stations[Int(host)].segments[path], channel)
    }

    /// The prefix of the segment that `host` is on.
    func link(of host: Int32, path: Int) -> AddressPrefix {
        AddressPrefix(address(of: host, path: path, .control), bitCount: 64)
    }

    func leastRoundTrip(of station: Int32) -> Nanoseconds { leastRoundTrips[Int(station)] }

    /// Bytes of a media packet that are really carried.
    var carriedPacketByteCount: Int { RTPHeader.fixedByteCount + max(16, scenario.stream.carriedByteCount) }

    /// Packets that a member of a group holds: a little more than what a neighbour can still want.
    var heldCount: Int {
        let duration = scenario.latency + .milliseconds(100)
        let count = duration.count / max(1, scenario.stream.interval.count)
        return Int(clamping: count + count / 4 + 16)
    }

    /// A budget of `byteCount` bytes, scaled to the part of each packet that is carried.
    func carried(_ byteCount: Int) -> Int {
        byteCount * carriedPacketByteCount / scenario.stream.packetByteCount
    }

    /// The group repair of a viewer.
    func memberConfiguration(ssrc own: UInt32) -> GroupConfiguration {
        var configuration = GroupConfiguration(ssrc: own, mediaSSRC: ssrc, latency: scenario.latency)
        configuration.feedback = scenario.repair.feedback
        configuration.serves = scenario.repair.serves
        configuration.groupSizeEstimate = UInt64(max(1, scenario.repair.groupSizeEstimate))
        // Bounded by number alone: members asleep are told of whole runs of packets.
        configuration.historyDuration = .seconds(1_000_000_000)
        configuration.historyCapacity = heldCount
        configuration.gapCapacity = 256
        configuration.repairBurst = carried(configuration.repairBurst)
        return configuration
    }

    /// The randomness of a host in one of its lives.
    func random(host: Int32, life: Int32) -> PRNG {
        random.split(by: UInt64(UInt32(bitPattern: host)) << 32 | UInt64(UInt32(bitPattern: life)))
    }
}

extension Topology {
    /// How long a datagram takes from `a` to `b` by the fastest path, with idle links and no jitter.
    func delay(_ a: Int32, _ b: Int32, _ scenario: Scenario) -> Nanoseconds {
        var least = Nanoseconds(.max)
        let from = stations[Int(a)]
        let to = stations[Int(b)]
        for path in 0..<min(from.attachments.count, to.attachments.count) {
            guard from.attachments[path] >= 0, to.attachments[path] >= 0 else { continue }
            let start = attachments[Int(from.attachments[path])]
            let end = attachments[Int(to.attachments[path])]
            var duration = scenario.hosts[Int(from.plan)].up.delay + scenario.hosts[Int(to.plan)].down.delay
            if start.segment != end.segment {
                duration =
                    duration + scenario.segments[segments[Int(start.segment)].plan].up.delay
                    + scenario.segments[segments[Int(end.segment)].plan].down.delay
            }
            least = min(least, duration)
        }
        return least == Nanoseconds(.max) ? .zero : least
    }
}
