import FreshetCore
import FreshetOverlay
import FreshetWire

/// The group behind routers that one seed of a fault sweep has drawn. LAN 0 is the source's.
struct RoutedPlan {
    /// What leads from a LAN back to the source.
    enum ReturnPath: String, CaseIterable {
        case both = "two-way", unicast = "one-way-multicast", multicast = "blocked-unicast", neither =
            "no-return"
    }

    /// A LAN, and the routers between it and the source.
    struct LAN {
        var delay = Nanoseconds.zero
        /// Loss in parts per million, in each direction: of the path, and of each viewer's own link.
        var pathLoss = 0
        var viewerLoss = 0
        var returnPath = ReturnPath.both
        /// Unicast passes until then, whatever `returnPath` says.
        var blockedFrom = Instant.zero
        /// For so long the routers drop the multicast of a new source.
        var slowStart = Nanoseconds.zero
        /// While the path changes, multicast comes by the old one too, `detour` later.
        var pathChange: Range<Instant>?
        var detour = Nanoseconds.zero
        /// Longer IP packets are fragmented, and the fragments are dropped.
        var downMTU = 1500
        var upMTU = 1500
    }

    struct Viewer {
        let lan: Int
        let joinsAt: Instant
    }

    static let sourceStartsAt = Instant.zero + .seconds(2)
    private static let duration = Nanoseconds.seconds(8)

    let isIPv4: Bool
    let isSourceSpecific: Bool
    let isFile: Bool
    let hasFEC: Bool
    let transportPacketCount: Int
    /// The time between two packets.
    let interval: Nanoseconds
    let latency: Nanoseconds
    private(set) var lans = [LAN()]
    private(set) var viewers: [Viewer] = []

    init(random: inout PRNG) {
        isIPv4 = random.chance(2, in: 3)
        isSourceSpecific = random.chance(1, in: 5)
        isFile = random.chance(1, in: 2)
        hasFEC = random.chance(1, in: 6)
        transportPacketCount = random.pick([7, 7, 7, 6])
        interval = .microseconds(random.pick([10_000, 10_000, 4000, 1500]))
        latency = .milliseconds(random.pick([200, 200, 500]))
        lans[0].viewerLoss = random.pick([0, 20_000])
        addViewers(Int(random.below(3)), &random)
        for _ in 0...random.below(3) {
            lans.append(routedLAN(&random))
            addViewers(random.pick([1, 1, 2, 4]), &random)
        }
    }

    private func routedLAN(_ random: inout PRNG) -> LAN {
        var lan = LAN()
        lan.delay = .microseconds(500) + random.duration(upTo: latency / 25)
        lan.pathLoss = random.pick([0, 5000])
        lan.viewerLoss = random.pick([0, 5000, 20_000])
        // Routers forward an SSM group only from its source.
        lan.returnPath = random.pick(
            isSourceSpecific
                ? [.unicast, .unicast, .neither] : [.both, .unicast, .unicast, .multicast, .neither])
        if lan.returnPath == .multicast, random.chance(1, in: 3) {
            lan.blockedFrom = Self.sourceStartsAt + random.duration(upTo: Self.duration / 2)
        }
        if random.chance(1, in: 2) {
            lan.slowStart = random.duration(upTo: .milliseconds(random.pick([300, 700])))
        }
        if random.chance(1, in: 3) {
            let start = Self.sourceStartsAt + random.duration(upTo: Self.duration)
            lan.pathChange = start..<start + .milliseconds(150)
            lan.detour = random.duration(upTo: .milliseconds(30))
        }
        guard random.chance(1, in: 3) else { return lan }
        // Half of the tunnels carry the media and hardly more.
        let isTight = random.chance(1, in: 2) && mediaByteCount >= 1280
        let mtu = isTight ? mediaByteCount + Int(random.below(30)) : 1280 + Int(random.below(141))
        if random.chance(3, in: 4) { lan.downMTU = mtu }
        if lan.downMTU != mtu || random.chance(1, in: 2) { lan.upMTU = mtu }
        return lan
    }

    private mutating func addViewers(_ count: Int, _ random: inout PRNG) {
        for _ in 0..<count {
            let late = Self.sourceStartsAt + .seconds(1) + random.duration(upTo: .seconds(2))
            viewers.append(Viewer(lan: lans.count - 1, joinsAt: random.chance(3, in: 4) ? .zero : late))
        }
    }

    var packetCount: Int64 { Self.duration.count / interval.count }
    var headerByteCount: Int { PacketSizeAdvice.headerByteCount(isIPv4: isIPv4) }
    var rtpByteCount: Int { RTPHeader.fixedByteCount + transportPacketCount * TSPacket.byteCount }
    /// The length of a media packet with its IP header.
    var mediaByteCount: Int { headerByteCount + rtpByteCount }

    /// The group's media address.
    var group: PeerAddress {
        guard isIPv4 else {
            return PeerAddress(high: (isSourceSpecific ? 0xFF35 : 0xFF15) << 48, low: 1, port: 5004)
        }
        return PeerAddress(v4: (isSourceSpecific ? 232 : 239) << 24 | 1, port: 5004)
    }

    /// The LAN of `host`. Host 0 is the source, and the viewers follow.
    func lan(of host: Int) -> Int { host == 0 ? 0 : viewers[host - 1].lan }

    /// The address of a socket of `host`. The LANs of IPv4 are /26, so that all share one /24.
    func address(of host: Int, port: UInt16) -> PeerAddress {
        let lan = lan(of: host)
        guard isIPv4 else {
            return PeerAddress(high: 0x2001_0DB8 << 32 | UInt64(lan), low: UInt64(host + 1), port: port)
        }
        return PeerAddress(v4: 0xC000_0200 | UInt32(lan << 6 | (host + 1)), port: port)
    }

    func prefix(of host: Int) -> AddressPrefix {
        AddressPrefix(address(of: host, port: 0), bitCount: isIPv4 ? 122 : 64)
    }

    /// The plan for a person, a line for the stream and for each LAN.
    var lines: [String] {
        let options = [(isIPv4, "ipv4"), (isSourceSpecific, "ssm"), (isFile, "file"), (hasFEC, "fec")]
        let stream =
            "routed group: \(packetCount) packets of \(mediaByteCount) bytes, latency \(latency.count / 1_000_000) ms; "
            + options.filter(\.0).map(\.1).joined(separator: " ")
        return [stream] + lans.indices.map(line)
    }

    private func line(ofLAN index: Int) -> String {
        let lan = lans[index]
        let members = viewers.indices.filter { viewers[$0].lan == index }.map {
            "member-\($0 + 1) at \(Violation.seconds(viewers[$0].joinsAt))"
        }
        var words = [
            "\(lan.delay.count / 1000) µs, loss \(lan.pathLoss) + \(lan.viewerLoss) ppm,",
            lan.returnPath.rawValue,
        ]
        if lan.blockedFrom > .zero { words.append("from \(Violation.seconds(lan.blockedFrom))") }
        if lan.slowStart > .zero { words.append("slow-start \(lan.slowStart.count / 1_000_000) ms") }
        if let change = lan.pathChange {
            words.append("path-change at \(Violation.seconds(change.lowerBound))")
        }
        if min(lan.downMTU, lan.upMTU) < 1500 { words.append("mtu \(lan.downMTU) down \(lan.upMTU) up") }
        return "lan-\(index): \(words.joined(separator: " ")); \(members.joined(separator: ", "))"
    }
}
