import FreshetCore
import Testing

@testable import FreshetEngine

/// A tee with two branches, each with a queue of four packets.
private final class TeeBench {
    private let branches: [TeeBranch]
    private let tee: StageBox<TeeStage>
    private var input = PacketBatch(capacity: 16)
    private var output = PacketBatch(capacity: 1)
    /// Declared last, so that it goes last.
    private let pool: PacketPool

    init(_ policy: BranchPolicy) {
        let pool = PacketPool(slotCount: 64)
        let branches = (0..<2).map { _ in TeeBranch(capacity: 4, policy: policy) }
        let context = StageContext(pool: pool, random: PRNG(seed: 1))
        tee = StageBox(TeeStage(branches: branches), context: context)
        self.branches = branches
        self.pool = pool
    }

    /// Gives the tee a turn at `now`, with so many packets more; how many it leaves where they are.
    func turn(_ now: Int64, more count: Int = 0) throws -> Int {
        for _ in 0..<count {
            if let packet = pool.allocate() { input.append(packet) }
        }
        tee.context.now = Instant(nanoseconds: now)
        try tee.process(&input, into: &output)
        return input.count
    }

    /// Gives a branch a turn; how many packets it finds.
    func drain(_ index: Int) -> Int {
        var count = 0
        while let packet = branches[index].take() {
            _ = consume packet
            count += 1
        }
        return count
    }

    /// Ends a branch.
    func end(_ index: Int) { branches[index].close() }

    var isStopRequested: Bool { tee.context.isStopRequested }
    var dropCount: Int { tee.context.counters[.queueDrops] }
    var deadline: Int64? { tee.nextDeadline?.nanoseconds }
}

@Suite struct TeeStageTests {
    @Test(arguments: [BranchPolicy.dropNewest, .dropOldest])
    func `what comes at once is given in several turns`(policy: BranchPolicy) throws {
        let bench = TeeBench(policy)
        #expect(try bench.turn(1, more: 10) == 6)
        #expect(bench.deadline == 1)
        #expect(bench.drain(0) == 4 && bench.drain(1) == 4)
        #expect(try bench.turn(2) == 2)
        #expect(bench.drain(0) == 4 && bench.drain(1) == 4)
        #expect(try bench.turn(3) == 0)
        #expect(bench.drain(0) == 2 && bench.drain(1) == 2)
        #expect(bench.dropCount == 0 && bench.deadline == nil)
    }

    @Test func `a branch that is stuck holds up its sibling for one turn and no more`() throws {
        let bench = TeeBench(.dropNewest)
        #expect(try bench.turn(1, more: 6) == 2)
        #expect(bench.drain(0) == 4)
        #expect(try bench.turn(2) == 0)
        #expect(bench.drain(0) == 2 && bench.dropCount == 2)
        #expect(try bench.turn(3, more: 4) == 0)
        #expect(bench.drain(0) == 4 && bench.dropCount == 6)
        #expect(bench.drain(1) == 4)
    }

    @Test func `a branch that ends leaves the other alone, and the last ends what is in front`() throws {
        let bench = TeeBench(.wait)
        bench.end(0)
        #expect(try bench.turn(1, more: 4) == 0)
        #expect(!bench.isStopRequested && bench.drain(1) == 4)
        bench.end(1)
        #expect(try bench.turn(2) == 0)
        #expect(bench.isStopRequested)
    }

    @Test func `a branch that must have everything is waited for without a deadline`() throws {
        let bench = TeeBench(.wait)
        for now in 1...3 { #expect(try bench.turn(Int64(now), more: now == 1 ? 6 : 0) == 2) }
        #expect(bench.deadline == nil && bench.dropCount == 0)
        #expect(bench.drain(0) == 4 && bench.drain(1) == 4)
        #expect(try bench.turn(4) == 0)
    }
}
