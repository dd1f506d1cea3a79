import FreshetCore
import FreshetOverlay
import FreshetWire

/// The LANs and routers of a ``RoutedPlan``: decides who gets each datagram, and when.
final class RoutedNetwork {
    /// A datagram on its way to one host.
    struct Datagram {
        let bytes: [UInt8]
        let sender: PeerAddress
        let destination: PeerAddress
    }

    /// What happens at a host.
    enum Happening: UInt8 { case arrival, deadline }

    private static let lanDelay = Nanoseconds.microseconds(200)
    /// For so long the routers drop the multicast of a viewer that begins to send.
    private static let viewerSlowStart = Nanoseconds.milliseconds(20)

    var now = Instant.zero
    var queue = EventQueue<Happening>()
    private(set) var digest = Digest()
    /// By host: the source's media packets that it has not got in their first transmission.
    private(set) var droppedCounts: [Int]
    /// By host: when it first sent to the group, and when first with a TTL that passes routers.
    private(set) var firstMulticast: [Instant?]
    private(set) var firstRouted: [Instant?]
    /// By host: whether its first NACK by unicast has reached the source; `nil` before that NACK.
    private(set) var hasFirstNackArrived: [Bool?]
    private let plan: RoutedPlan
    private var random: PRNG
    private var inFlight: [Datagram?] = []
    private var freeSlots: [Int] = []

    init(_ plan: RoutedPlan, random: PRNG) {
        self.plan = plan
        self.random = random
        droppedCounts = Array(repeating: 0, count: plan.viewers.count + 1)
        firstMulticast = Array(repeating: nil, count: plan.viewers.count + 1)
        firstRouted = firstMulticast
        hasFirstNackArrived = Array(repeating: nil, count: plan.viewers.count + 1)
    }

    /// Takes the datagram of an arrival.
    func take(slot: Int32) -> Datagram? {
        freeSlots.append(Int(slot))
        return inFlight[Int(slot)].take()
    }

    /// `host` sends `bytes` from `port`. `isLocal` says that their TTL is 1.
    func send(
        _ bytes: RawSpan, from host: Int, port: UInt16, to destination: PeerAddress, isLocal: Bool = false
    ) {
        let datagram = Datagram(
            bytes: bytes.withUnsafeBytes { Array($0) }, sender: plan.address(of: host, port: port),
            destination: destination)
        digest.mix(now, UInt64(destination.port), Int32(host), 0, Int32(bytes.byteCount))
        let isMulticast = destination.isSameHost(as: plan.group)
        if isMulticast { firstMulticast[host] = firstMulticast[host] ?? now }
        if isMulticast, !isLocal { firstRouted[host] = firstRouted[host] ?? now }
        let isFirstNack = !isMulticast && hasFirstNackArrived[host] == nil && Self.isNack(bytes)
        if isFirstNack { hasFirstNackArrived[host] = false }
        let origin = plan.lan(of: host)
        if host > 0, isLost(plan.lans[origin].viewerLoss) { return }
        let leaves = !isLocal && passesUp(datagram, from: host, isMulticast: isMulticast)
        for lan in plan.lans.indices {
            let delays = lan == origin ? [.zero] : leaves ? delays(of: datagram, from: host, to: lan) : []
            for other in droppedCounts.indices where other != host && plan.lan(of: other) == lan {
                guard isMulticast || destination.isSameHost(as: plan.address(of: other, port: 0)) else {
                    continue
                }
                let arrivals = delays.filter { _ in other == 0 || !isLost(plan.lans[lan].viewerLoss) }
                if arrivals.isEmpty, destination == plan.group { noteDrop(at: other) }
                if isFirstNack, other == 0, !arrivals.isEmpty { hasFirstNackArrived[host] = true }
                for delay in arrivals { put(datagram, to: other, after: delay + Self.lanDelay) }
            }
        }
    }

    private static func isNack(_ bytes: RawSpan) -> Bool {
        guard var packets = CompoundPacket(parsing: bytes) else { return false }
        while let packet = packets.next() {
            if RetransmissionRequest(packet) != nil { return true }
        }
        return false
    }

    private func noteDrop(at host: Int) {
        if host > 0, plan.viewers[host - 1].joinsAt <= now { droppedCounts[host] += 1 }
    }

    private func isLost(_ partsPerMillion: Int) -> Bool {
        random.chance(UInt64(partsPerMillion), in: 1_000_000)
    }

    /// True if `datagram` gets from the LAN of `host` to the source's.
    private func passesUp(_ datagram: Datagram, from host: Int, isMulticast: Bool) -> Bool {
        let lan = plan.lans[plan.lan(of: host)]
        guard datagram.bytes.count + plan.headerByteCount <= lan.upMTU, !isLost(lan.pathLoss) else {
            return false
        }
        guard isMulticast else { return [.both, .unicast].contains(lan.returnPath) || now < lan.blockedFrom }
        if host == 0 { return true }
        let isKnown = now - (firstMulticast[host] ?? now) >= Self.viewerSlowStart
        return isKnown && !plan.isSourceSpecific && [.both, .multicast].contains(lan.returnPath)
    }

    /// The delay of each copy of `datagram` that reaches the LAN `index`.
    private func delays(of datagram: Datagram, from host: Int, to index: Int) -> [Nanoseconds] {
        let lan = plan.lans[index]
        let delay = plan.lans[plan.lan(of: host)].delay + lan.delay
        guard datagram.bytes.count + plan.headerByteCount <= lan.downMTU, !isLost(lan.pathLoss) else {
            return []
        }
        guard host == 0 else { return [delay] }
        if now - (firstMulticast[0] ?? now) < lan.slowStart { return [] }
        guard let change = lan.pathChange else { return [delay] }
        // The old path is the longer one, so the first packets of the new one overtake its last.
        return (now < change.upperBound ? [delay + lan.detour] : [])
            + (now >= change.lowerBound ? [delay] : [])
    }

    private func put(_ datagram: Datagram, to host: Int, after delay: Nanoseconds) {
        if freeSlots.isEmpty {
            freeSlots.append(inFlight.count)
            inFlight.append(nil)
        }
        let slot = freeSlots.removeLast()
        inFlight[slot] = datagram
        queue.insert(.arrival, at: now + delay, target: Int32(host), cargo: Int32(slot))
    }
}
