public import FreshetCore

/// What a run came to.
public struct SimulationResult: Sendable {
    /// The scenario's name.
    public var scenario: String
    /// The seed.
    public var seed: UInt64
    /// How many receivers there were.
    public var receiverCount: Int
    /// Virtual time that passed.
    public var duration: Nanoseconds
    /// Fingerprint of all that happened.
    public var digest: Digest
    /// The invariant that broke, if one did.
    public var violation: Violation?
    /// Sums.
    public var totals: Totals
    /// Requests for each packet that was lost.
    public var nacks: DelayHistogram
    /// Requests for each packet that more than half of the receivers lost.
    public var commonNacks: DelayHistogram
    /// Of all requests, the ones that the source hears: segments try local repair first.
    public var farNacks: DelayHistogram
    /// Repairs sent for each packet that was lost.
    public var repairs: DelayHistogram
    /// From the first sight of a loss to the first departure of a repair, nanoseconds.
    public var repairDeparture: DelayHistogram
    /// Requests for packets that nobody had lost.
    public var needlessNackCount: Int
    /// Events that the queue handled.
    public var eventCount: UInt64
    /// How members of the tree were fed.
    package var paths: PathTotals

    init<Node: Host & ~Copyable>(_ world: borrowing World<Node>, seed: UInt64) {
        scenario = world.scenario.name
        self.seed = seed
        receiverCount = world.blueprint.receiverCount
        duration = world.now - .zero
        digest = world.digest
        violation = world.hostContext.checkers.violation
        totals = world.hostContext.checkers.totals
        paths = world.hostContext.checkers.paths.totals
        nacks = world.hostContext.checkers.packets.nacks
        commonNacks = world.hostContext.checkers.packets.commonNacks
        farNacks = world.hostContext.checkers.packets.farNacks
        repairs = world.hostContext.checkers.packets.repairs
        repairDeparture = world.hostContext.checkers.packets.repairDeparture
        needlessNackCount = world.hostContext.checkers.packets.needlessNackCount
        eventCount = world.queue.totalCount
    }
}
