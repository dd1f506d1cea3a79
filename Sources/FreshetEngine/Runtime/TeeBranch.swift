internal import FreshetCore

/// What a full branch does.
enum BranchPolicy: Sendable {
    case dropNewest
    case dropOldest
    case wait
}

/// The queue between a tee and one branch; both ends are on one thread.
final class TeeBranch {
    @exclusivity(unchecked) private var queue: FixedRing<Packet>
    let policy: BranchPolicy
    /// When the queue was found full; `nil` once half of it has been free since.
    @exclusivity(unchecked) private var fullSince: Instant?
    /// The tee has given everything.
    @exclusivity(unchecked) var isFinished = false
    /// The branch has ended; the tee passes it by.
    @exclusivity(unchecked) var isClosed = false

    init(capacity: Int, policy: BranchPolicy) {
        queue = FixedRing(capacity: capacity)
        self.policy = policy
    }

    /// True when the tee must leave packets where they are at `now`. A branch that may lose some asks for that only in the
    /// turn in which its queue is found full: more may have come at once than fits, and the branch has its turn next.
    func mustWait(now: Instant) -> Bool {
        guard queue.isFull && !isClosed else { return false }
        if policy == .wait { return true }
        if fullSince == nil { fullSince = now }
        return fullSince == now
    }

    var isEmpty: Bool { queue.isEmpty }
    var capacity: Int { queue.capacity }

    /// Queues a share of `packet`; false when a packet was lost for it.
    func offer(_ packet: borrowing Packet) -> Bool {
        guard queue.isFull else {
            if queue.count <= queue.capacity / 2 { fullSince = nil }
            queue.append(packet.share())
            return true
        }
        if policy == .dropOldest {
            _ = queue.popFirst()
            queue.append(packet.share())
        }
        return false
    }

    func take() -> Packet? { queue.popFirst() }

    func close() {
        isClosed = true
        queue.removeAll()
    }
}

/// The beginning of a branch: takes from its queue.
struct BranchInlet: Stage, ~Copyable {
    private let branch: TeeBranch

    init(_ branch: TeeBranch) { self.branch = branch }

    init(arguments: StageArguments) throws(StageError) { throw .usage("a branch is made by the engine") }

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "branch", summary: "the beginning of a tee's branch", takes: .none,
            gives: [.samples, .transportStream, .rtp, .bytes], example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = branch.take() { output.append(packet) }
        context.counters[.queued] = 0
        if branch.isFinished && branch.isEmpty { context.finishSource() }
    }

    deinit { branch.close() }
}
