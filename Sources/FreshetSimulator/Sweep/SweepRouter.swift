import FreshetCoordinator
import FreshetCore
import FreshetWire

/// Between a host of a fault sweep and the network: gives it the addresses of its ``SweepSite``, and filters as that
/// site's NAT or switch does. It also answers for the coordinator's reflectors.
final class SweepRouter {
    static let reflectorPorts: [UInt16] = [7401, 7402]
    static let reflectorKey = SipKey(low: 5, high: 6)
    private static let privatePrefix: UInt64 = 0xFD00 << 48
    /// A NAT's port is a multiple of this, plus the number of the host.
    private static let portStep: UInt16 = 10_000

    /// The host has joined the source's group.
    var isInGroup = false
    /// Answers of the reflectors that the host has not been given yet.
    var reflections: [(bytes: [UInt8], sender: PeerAddress)] = []
    private let plan: SweepPlan
    private let host: Int32
    private let clock: SimulatedTCP
    /// The hosts that it has sent to. A NAT admits no others.
    private var contacted: [Bool]

    init(_ plan: SweepPlan, host: Int32, clock: SimulatedTCP) {
        self.plan = plan
        self.host = host
        self.clock = clock
        contacted = Array(repeating: false, count: plan.hostCount)
    }

    /// The address at which this host sees the socket for `channel` on `other`.
    func address(_ channel: Channel, of other: Int32) -> PeerAddress {
        let segment = plan.segment(of: other)
        var address = SimulatedAddress.host(other, on: segment, channel)
        guard let site = plan.site(of: other) else { return address }
        if site.hasNAT, segment != plan.segment(of: host) { return mapping(of: other, number: 1) }
        address.high =
            site.kind == .homes ? address.high | UInt64(other) : Self.privatePrefix | UInt64(segment) << 16
        return address
    }

    /// A public address of `inner`. TCP to it reaches the plain player's host, which accepts no connection.
    private func mapping(of inner: Int32, number: UInt16) -> PeerAddress {
        var address = SimulatedAddress.host(SweepPlan.player, on: plan.segment(of: inner), .tree)
        address.port = Self.portStep * number + UInt16(inner)
        return address
    }

    /// The host that a datagram for `address` goes to; `nil` if there is no route. No NAT supports hairpinning.
    func destination(of address: PeerAddress) -> Int32? {
        let isMapped = address.port >= Self.portStep
        let other = isMapped ? Int32(address.port % Self.portStep) : SimulatedAddress.peer(of: address)
        guard contacted.indices.contains(Int(other)), address == self.address(.tree, of: other) else {
            return nil
        }
        if plan.site(of: host)?.kind == .isolated, plan.segment(of: other) == plan.segment(of: host) {
            return nil
        }
        contacted[Int(other)] = true
        return other
    }

    /// False if the host's NAT drops unicast from `other`.
    func admits(_ other: Int32) -> Bool {
        contacted[Int(other)] || plan.site(of: host)?.hasNAT != true
            || plan.segment(of: other) == plan.segment(of: host)
    }

    /// True if `address` is a reflector's. That answers `datagram`, unless a fault is in the way.
    func reflects(_ datagram: RawSpan, to address: PeerAddress) -> Bool {
        guard let index = Self.reflectorPorts.firstIndex(of: address.port) else { return false }
        let faults = [host, plan.coordinatorHost].map { plan.fault(of: $0, at: clock.now) }
        if faults.contains(.cut) || faults.contains(.blockUDP) { return true }
        let seen = mapping(
            of: host, number: plan.site(of: host)?.kind == .symmetricNAT ? UInt16(2 + index) : 1)
        var answer = [UInt8](repeating: 0, count: datagram.byteCount)
        let count = answer.withUnsafeMutableBytes { buffer in
            var bytes = MutableRawSpan(_unsafeBytes: buffer)
            return PlaceMirror(index, key: Self.reflectorKey).answer(datagram, from: seen, into: &bytes)
        }
        reflections.append((Array(answer.prefix(count)), address))
        return true
    }
}
