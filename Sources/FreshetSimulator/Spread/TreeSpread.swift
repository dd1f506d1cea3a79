import FreshetCore

/// Spreads a message down a fixed, balanced tree. With every member a child of the sender, that is sequential unicast.
struct TreeSpread: ~Copyable {
    enum Kind: BitwiseCopyable { case copy, acknowledgement, timeout }

    private var network: SpreadNetwork
    private var queue = EventQueue<Kind>(intervalShift: 18)
    private let childCount: Int
    private let tryCount: Int
    private let timeout: Nanoseconds
    /// How often each member's parent will still send to it.
    private var triesLeft: [Int]

    /// With `isAcknowledged`, a parent retransmits until it gets an ACK or has used its tries.
    init(_ scenario: SpreadScenario, seed: UInt64, childCount: Int, isAcknowledged: Bool) {
        network = SpreadNetwork(scenario, seed: seed)
        self.childCount = childCount
        tryCount = isAcknowledged ? scenario.tryCount : 1
        timeout = scenario.delay * 4 + scenario.sendInterval * 2
        triesLeft = Array(repeating: tryCount, count: scenario.nodeCount)
    }

    /// Runs until nothing is in flight, or the time is up.
    mutating func run() -> SpreadNetwork {
        forward(from: 0, now: network.start)
        while let event = queue.popFirst(through: network.end) {
            let member = Int(event.target)
            switch event.kind {
            case .timeout: send(to: member, now: event.time)
            case .acknowledgement: triesLeft[member] = 0
            case .copy:
                guard network.isUp(member, at: event.time) else { continue }
                if tryCount > 1,
                    let arrival = network.send(from: member, isCopy: false, now: event.time).arrival
                {
                    queue.insert(.acknowledgement, at: arrival, target: event.target)
                }
                if network.reach(member, at: event.time) { forward(from: member, now: event.time) }
            }
        }
        return network
    }

    private mutating func forward(from parent: Int, now: Instant) {
        let first = parent * childCount + 1
        for child in stride(from: first, to: min(first + childCount, triesLeft.count), by: 1) {
            send(to: child, now: now)
        }
    }

    private mutating func send(to child: Int, now: Instant) {
        guard triesLeft[child] > 0 else { return }
        triesLeft[child] -= 1
        let (departure, arrival) = network.send(from: (child - 1) / childCount, isCopy: true, now: now)
        if let arrival { queue.insert(.copy, at: arrival, target: Int32(child)) }
        queue.insert(.timeout, at: departure + timeout, target: Int32(child))
    }
}
