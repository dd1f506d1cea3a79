public import FreshetCore

/// Gives every packet to several branches. Payloads are shared, not copied.
///
/// Each branch has its own queue. A branch that cannot keep up loses packets by its own policy and never stalls its
/// siblings, unless its policy is `wait`. What comes at once and is more than a queue holds is given in several turns,
/// between which the branches have theirs. A branch that ends, well or by an error, ends alone; the segment in front of the
/// tee ends with the last.
public struct TeeStage: Stage, ~Copyable {
    private let branches: [TeeBranch]
    /// At once, when packets were left for the next turn.
    public private(set) var nextDeadline: Instant?

    init(branches: [TeeBranch]) { self.branches = branches }

    /// A tee gets its branches from the engine.
    public init(arguments: StageArguments) throws(StageError) { branches = [] }

    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "tee", summary: "copies every packet to several branches, each with its own queue",
            takes: [.samples, .transportStream, .rtp, .bytes], gives: .none,
            parameters: [
                StageParameter(
                    "queue", .integer(1...65536), default: "512",
                    "queue length of each branch, in packets"),
                StageParameter(
                    "policy", .choice(["drop-newest", "drop-oldest", "wait"]), default: "drop-newest",
                    "when a queue is full: drop the newest packet, drop the oldest, or block all branches"),
            ],
            example:
                "multicast-receive group=239.77.1.1:5004 ! tee [ reorder ! depacketize ! record output=show.ts ] "
                + "[ udp-send to=rtp://192.0.2.7:5004 ]"
        )
        .declaring(.filter)
        .with(.hasBranches)
    }

    /// What may wait in front of each branch.
    public static func heldCount(arguments: StageArguments) -> Int { arguments.integer("queue") ?? 0 }

    /// Shares each packet out to every branch that is still alive.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        nextDeadline = nil
        // While the outputs of a channel change, a tee may have no branch.
        if !branches.isEmpty, branches.allSatisfy(\.isClosed) {
            input.removeAll()
            return context.requestStop()
        }
        while !input.isEmpty {
            // Each is asked: its turn of grace begins now.
            var mustWait = false
            for branch in branches where branch.mustWait(now: context.now) {
                if branch.policy != .wait { nextDeadline = context.now }
                mustWait = true
            }
            if mustWait { return }
            guard let packet = input.popFirst() else { return }
            for branch in branches where !branch.isClosed {
                if !branch.offer(packet) { context.counters.add(.queueDrops) }
            }
        }
    }

    /// Tells the branches that nothing more will come.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        for branch in branches { branch.isFinished = true }
        return true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(TeeStage.self, in: $0) }
