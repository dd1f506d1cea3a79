import FreshetCore
import FreshetCoordinator
import FreshetOverlay
import FreshetWire

/// The shipping ``Coordinator`` and the members' connections to it. It stands beside the source, and outlives it.
struct CoordinatorHost: ~Copyable {
    /// What travels on a connection.
    enum Item {
        case message(ControlMessage)
        case close
    }

    /// A member's connection: in order and without loss, as TCP is.
    struct Connection {
        let host: Int32
        var toCoordinator: [Item] = []
        var toMember: [Item] = []
    }

    /// Empty in a scenario without a tree.
    var coordinator = Box<Coordinator>()
    /// All connections so far, by number. Number 0 stands for none.
    var connections = [Connection(host: -1)]
    /// The open connection of each member that has one.
    var current: [Int32: Int32] = [:]
    /// The time of the coordinator's deadline in the queue.
    var scheduledAt = Instant.distantFuture

    init(_ plan: CoordinatorPlan?, random: PRNG) {
        guard let plan else { return }
        var random = random
        var configuration = CoordinatorConfiguration()
        configuration.stream = CoordinatorPlan.stream
        configuration.stripeCount = plan.stripeCount
        let key = SipKey(low: random.next(), high: random.next())
        coordinator.put(Coordinator(configuration: configuration, key: key, random: random))
    }

    /// Opens a connection for `host`.
    mutating func open(for host: Int32) {
        current[host] = Int32(connections.count)
        connections.append(Connection(host: host))
    }
}
