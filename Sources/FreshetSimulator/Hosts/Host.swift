import FreshetCore
import FreshetOverlay
import FreshetWire

/// What runs at a node of the simulated network: it turns datagrams and time into datagrams and deliveries, by calling the
/// shipping protocol code.
///
/// A world is generic over its hosts, so nothing is looked up at run time. Instants are those of the host's
/// own clock.
protocol Host: ~Copyable {
    /// The host with the index `host` in its life number `life`, which begins at `hostContext.now`.
    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ hostContext: inout HostContext)
    /// A datagram came.
    mutating func receive(
        _ cargo: borrowing Cargo, from sender: PeerAddress, _ hostContext: inout HostContext)
    /// Something happened on the connection to the coordinator.
    mutating func receive(_ event: CoordinatorEvent, _ hostContext: inout HostContext)
    /// The time is `hostContext.now`.
    mutating func advance(_ hostContext: inout HostContext)
    /// Media packets that reached the host in order while it was quiet, and datagrams that it only takes note of: does what
    /// that many calls of ``receive(_:from:_:)``, each at its time, would have done.
    mutating func catchUp(_ slept: Slept, _ hostContext: inout HostContext)
    /// Looks at what ``catchUp(_:_:)`` looks at, of one datagram or beside those: it changes nothing, and what it gives
    /// means nothing.
    mutating func glance() -> Bool
    mutating func glance(at request: HeardRequest) -> Bool
    /// The end: what is held goes to the player, and a BYE on the wire.
    mutating func finish(_ hostContext: inout HostContext)
    /// How it stands after what it was told.
    mutating func standing(at now: Instant) -> HostStanding
}

/// How a host stands.
struct HostStanding {
    /// When it wants to be called.
    var deadline: Instant?
    /// The next media packet, if it follows the last one, changes nothing but counts and what the player is given.
    var isQuiet = true
    /// The node that retransmits in its place, while it misses nothing: repairs, and requests that are the first for a
    /// packet, then change nothing but what it knows; -1: nobody.
    var localRepairer: Int32 = -1
}

/// A datagram that changes nothing for members that miss nothing and leave retransmission to another.
enum Passing {
    /// A repair of this packet, which all in the class have.
    case repair(Int64)
    /// The first request for some packets.
    case request
    /// A heartbeat that tells of nothing new; a repair of a packet that nobody here lost or requested; a request from
    /// elsewhere for packets that nobody here lost: forgotten as soon as heard.
    case trifle(isRepair: Bool)
}

/// A datagram that a host gives.
struct Outgoing: ~Copyable {
    var packet: Packet
    var channel: Channel
    var scope: Scope

    /// Whom it goes to.
    enum Scope {
        /// To one peer, by one path.
        case peer(Int32)
        /// To everybody on a path.
        case group(path: Int)
        /// To everybody on the host's segment of a path.
        case segment(path: Int)
    }
}

/// What a host is given at each call: the time, buffers, an output, and the checkers to which it reports what it gives to
/// its player.
struct HostContext: ~Copyable {
    /// The host's own time.
    var now = Instant.zero
    /// What goes on the wire after the call.
    let outbox: Outbox
    /// What is counted and checked.
    var checkers: Checkers
    /// For the nodes and stages that hosts drive; shared, as each is called by itself.
    var stage: StageContext
    var input = PacketBatch(capacity: 4)
    var output = PacketBatch(capacity: 512)

    /// A context for `hostCount` hosts. Behind one gap each may hold some hundreds of packets; what is not used is not
    /// touched.
    init(hostCount: Int, carriedByteCount: Int, checkers: Checkers) {
        let mediaPool = PacketPool(
            slotCount: max(1 << 22, hostCount * 320),
            slotByteCount: 16 + RTPHeader.fixedByteCount + max(16, carriedByteCount),
            headroomByteCount: 0)
        let controlPool = PacketPool(
            slotCount: 1 << 18, slotByteCount: max(1536, carriedByteCount + 64), headroomByteCount: 0)
        self.checkers = checkers
        outbox = Outbox(mediaPool: mediaPool, controlPool: controlPool)
        stage = StageContext(pool: mediaPool, random: PRNG(seed: 0))
    }

    /// A new media packet; there is space for all that can be in flight.
    func allocateMedia() -> Packet {
        guard let packet = outbox.mediaPool.allocate() else {
            preconditionFailure("the simulated network is full of media")
        }
        return packet
    }

    /// A new datagram of control.
    func allocateControl() -> Packet {
        guard let packet = outbox.controlPool.allocate() else {
            preconditionFailure("the simulated network is full of control")
        }
        return packet
    }

    /// A media packet of one's own with the bytes and the notes of `packet`.
    func copy(of packet: borrowing Packet) -> Packet {
        var copy = allocateMedia()
        copy.append(packet.bytes)
        copy.info = packet.info
        return copy
    }
}

/// How a path and a node are one number.
enum PeerNumber {
    static func make(node: Int32, path: Int) -> Int32 { Int32(path) << 24 | node }
    static func node(_ number: Int32) -> Int32 { number & 0xFF_FFFF }
    static func path(_ number: Int32) -> Int { Int(number >> 24) }
}
