import FreshetCoordinator
import FreshetCore
import FreshetOverlay
import FreshetWire

/// Between a host of a fault sweep and the network: gives it the addresses of its ``SweepSite``, and filters as that
/// site's NAT or switch does. It also answers for the coordinator's reflectors.
final class SweepRouter {
    static let reflectorPorts: [UInt16] = [7401, 7402]
    static let reflectorKey = SipKey(low: 5, high: 6)
    private static let privatePrefix: UInt64 = 0xFD00 << 48
    /// A NAT's port is a multiple of this, plus the number of the host.
    private static let portStep: UInt16 = 10_000

    /// The groups that the host has joined.
    var joinedPorts: Set<MulticastPort> = []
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
        if Self.reflectorPorts.contains(address.port) { return plan.coordinatorHost }
        let isMapped = address.port >= Self.portStep
        let other = isMapped ? Int32(address.port % Self.portStep) : SimulatedAddress.peer(of: address)
        guard contacted.indices.contains(Int(other)), address == self.address(.tree, of: other) else {
            return nil
        }
        if plan.site(of: host)?.kind == .isolated, plan.segment(of: other) == plan.segment(of: host) {
            return nil
        }
        let sites = [host, other].compactMap { plan.site(of: $0) }
        if sites.count == 2, sites.contains(where: \.isSpoke), sites[0].name != sites[1].name { return nil }
        contacted[Int(other)] = true
        return other
    }

    /// False if `channel` is a stream's group that the host has not joined. The switch then keeps it off the host's link.
    func hasJoined(_ channel: Channel) -> Bool {
        switch channel {
        case .media: joinedPorts.contains(.group)
        case .island: host == SweepPlan.player || joinedPorts.contains(.island)
        case .control, .tree, .islandControl: true
        }
    }

    /// False if the host's NAT drops unicast from `other`.
    func admits(_ other: Int32) -> Bool {
        contacted[Int(other)] || plan.site(of: host)?.hasNAT != true
            || plan.segment(of: other) == plan.segment(of: host)
    }

    /// True if `datagram` asks a reflector for the host's address. That answers, unless a fault is in the way. A dispersion
    /// probe is not answered here, since it must cross the network.
    func reflects(_ datagram: RawSpan, to address: PeerAddress) -> Bool {
        guard let index = Self.reflectorPorts.firstIndex(of: address.port), !Self.isProbePacket(datagram)
        else {
            return false
        }
        let faults = [host, plan.coordinatorHost].map { plan.fault(of: $0, at: clock.now) }
        if !faults.contains(.cut), !faults.contains(.blockUDP) { reflect(datagram, at: index) }
        return true
    }

    /// True if `datagram`, which has reached the coordinator's host from this one, belongs to a dispersion probe.
    func reflectsProbePacket(_ datagram: RawSpan, arrival: Instant) -> Bool {
        guard Self.isProbePacket(datagram) else { return false }
        reflect(datagram, at: 0, arrival: arrival)
        return true
    }

    private static func isProbePacket(_ datagram: RawSpan) -> Bool {
        guard datagram.byteCount == LinkMessage.probePacketByteCount,
            var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true),
            let packet = packets.next(), case .probePacket? = LinkMessage(packet)
        else { return false }
        return true
    }

    private func reflect(_ datagram: RawSpan, at index: Int, arrival: Instant = .zero) {
        let site = plan.site(of: host)
        let number = site?.kind == .symmetricNAT ? UInt16(2 + index) : 1
        let seen = site?.hasNAT == true ? mapping(of: host, number: number) : address(.tree, of: host)
        var answer = [UInt8](repeating: 0, count: datagram.byteCount)
        let count = answer.withUnsafeMutableBytes { buffer in
            var bytes = MutableRawSpan(_unsafeBytes: buffer)
            return AddressReflector(index, key: Self.reflectorKey)
                .answer(datagram, from: seen, arrival: arrival, into: &bytes)
        }
        var reflector = address(.tree, of: plan.coordinatorHost)
        reflector.port = Self.reflectorPorts[index]
        reflections.append((Array(answer.prefix(count)), reflector))
    }
}
