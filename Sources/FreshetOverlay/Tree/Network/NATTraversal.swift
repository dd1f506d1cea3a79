import FreshetCore
import FreshetWire

/// NAT traversal: learns the public address from the coordinator's reflectors, and punches holes for new children. The
/// uplink is measured against the same reflectors.
struct NATTraversal {
    private var reflectors = OutsideSearch()
    private var punches = Punches()
    private var uplink = DispersionProbe()

    @inline(__always) var deadline: Instant? {
        earliest(earliest(reflectors.deadline, punches.deadline), uplink.deadline)
    }

    /// 0 until measured.
    var uplinkKilobits: UInt32 { uplink.kilobits }

    /// Queries the reflectors. A relay that states neither its uplink nor a child limit also measures its uplink.
    mutating func start(_ welcome: WelcomeMessage, in state: inout TreeNodeState) {
        guard var reflector = state.configuration.coordinator, let port = welcome.reflectorPorts.first else {
            return
        }
        reflectors.begin(reflector, welcome.reflectorPorts, nonce: welcome.reflectorNonce, now: state.now)
        let join = state.configuration.join
        reflector.port = port
        if join.forwards, join.uplinkKilobits == 0, join.childLimit == 0, !reflector.isLoopback {
            uplink.begin(reflector, now: state.now)
        }
        advance(in: &state)
    }

    mutating func advance(in state: inout TreeNodeState) {
        let now = state.now
        while let address = reflectors.next(now: now) {
            state.send(.locate(nonce: reflectors.nonce), to: address)
        }
        reportAddress(in: &state)
        while let address = punches.next(now: now) { state.outbox.post(.punch(address)) }
        // The entry measures a shared uplink for its site. The bursts of a crowd would fill it.
        if state.membership.sharesUplink, !state.isEntry { uplink.postpone(now: now) }
        if let burst = uplink.next(now: now, &state.random) {
            state.outbox.post(
                .probeBurst(burst.reflector, nonce: burst.nonce, count: DispersionProbe.packetCount))
        }
    }

    /// Takes a reflector's answer.
    mutating func receive(_ message: LinkMessage, from address: PeerAddress, in state: inout TreeNodeState) {
        switch message {
        case .located(let sighting) where reflectors.note(sighting, from: address): reportAddress(in: &state)
        case .probeArrival(let nonce, let index, let stamp)
        where uplink.note(nonce, index, stamp, from: address):
            break
        default: state.reject()
        }
    }

    private mutating func reportAddress(in state: inout TreeNodeState) {
        let own = state.configuration.join.addresses.first
        if let message = reflectors.news(own: own, now: state.now) { state.outbox.report(.outside(message)) }
    }

    /// Punches holes for a child that the coordinator announces.
    mutating func expectChild(_ message: ForwardMessage, in state: inout TreeNodeState) {
        if message.stripes.isEmpty, message.backupStripes.isEmpty { return }
        punches.begin(message.address, now: state.now)
        if let address = message.inside { punches.begin(address, now: state.now) }
        advance(in: &state)
    }

    mutating func noteChild(at address: PeerAddress) { punches.forget(address) }

    /// A parent behind the same NAT is at the address that answers the handshake. Returns false for other messages from
    /// its private address, which may be a stranger's in this network.
    static func checkSender(
        _ address: PeerAddress, of message: LinkMessage, on link: Int, in state: inout TreeNodeState
    ) -> Bool {
        guard let privateAddress = state.links[link]?.privateAddress, let up = state.links[link]?.up else {
            return true
        }
        guard up.isAnswered(by: message) else { return address != privateAddress }
        state.links.confirm(address, of: link, &state.outbox)
        return true
    }
}
