import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

/// What the test's stage is to do, and did. Touched by the test's own thread alone.
private final class Dream {
    var wanted = Nanoseconds.zero
    /// For how long the stage sleeps once more in the same call.
    var again = Nanoseconds.zero
    /// Done before the stage sleeps.
    var before: () -> Void = {}
    /// How the sleeps ended.
    var ends: [Bool] = []
}

/// A source that sleeps.
private struct Sleeper: Stage, ~Copyable {
    let dream: Dream

    init(_ dream: Dream) { self.dream = dream }
    init(arguments: StageArguments) throws(StageError) { dream = Dream() }

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-sleeper", summary: "sleeps", takes: .none, gives: .none, parameters: [], example: "")
    }

    @available(*, deprecated, message: "uses the deprecated waits, which must keep working")
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        dream.before()
        let end = context.now + dream.wanted
        let hasSlept = context.nap(until: end)
        dream.ends.append(hasSlept && context.now >= end)
        if dream.again > .zero { _ = context.nap(until: context.now + dream.again) }
    }
}

/// A source that waits for its own descriptor.
private struct Waiter: Stage, ~Copyable {
    let dream: Dream
    let wakeup: Wakeup

    init(_ dream: Dream, _ wakeup: Wakeup) { (self.dream, self.wakeup) = (dream, wakeup) }
    init(arguments: StageArguments) throws(StageError) { throw .usage("for tests") }

    static var descriptor: StageDescriptor {
        StageDescriptor(name: "test-waiter", summary: "waits", takes: .none, gives: .none, example: "")
    }

    var pollDescriptor: Int32 { wakeup.number }

    @available(*, deprecated, message: "uses the deprecated waits, which must keep working")
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        context.isReadable = false
        dream.before()
        let hasMore = context.awaitMore(until: context.now + dream.wanted)
        dream.ends.append(hasMore && context.isReadable)
        context.isReadable = false
    }
}

@Suite struct LoopTests {
    private func loop(_ dreams: [Dream]) throws -> Loop {
        let pool = PacketPool(slotCount: 4)
        let segments = dreams.map { dream in
            let context = StageContext(pool: pool, random: PRNG(seed: 1))
            let step = SegmentStep(StageBox(Sleeper(dream), context: context), at: nil, batchCapacity: 4)
            return PipelineSegment([step], hasOwnSource: true, isBranch: false, release: {})
        }
        return try Loop(pool: pool, segments: segments, controlWakeup: Wakeup())
    }

    @Test func `the loop sleeps for a stage of its only segment`() throws {
        let dream = Dream()
        let loop = try loop([dream])
        loop.start()
        dream.wanted = .milliseconds(2)
        loop.turn(until: .zero)
        #expect(dream.ends == [true])
    }

    @Test func `what comes during a sleep ends it and is dealt with in the next turn`() throws {
        let dream = Dream()
        let loop = try loop([dream])
        loop.start()
        dream.wanted = .seconds(60)
        dream.before = { loop.requestStop() }
        let limit = MonotonicClock.now + .seconds(20)
        loop.turn(until: limit)
        #expect(dream.ends == [false])
        // The stop was seen by the sleep: waiting for it again would last until the limit.
        loop.turn(until: limit)
        #expect(loop.isFinished && MonotonicClock.now < limit)
    }

    @Test func `no stage sleeps while others share its loop`() throws {
        let dreams = [Dream(), Dream()]
        let loop = try loop(dreams)
        loop.start()
        loop.turn(until: .zero)
        #expect(dreams.allSatisfy { $0.ends == [false] })
    }

    @Test func `a source may wait for more to read, and for nothing else`() throws {
        let dream = Dream()
        let wakeup = try Wakeup()
        let pool = PacketPool(slotCount: 4)
        let box = StageBox(Waiter(dream, wakeup), context: StageContext(pool: pool, random: PRNG(seed: 1)))
        let segment = PipelineSegment(
            [SegmentStep(box, at: nil, batchCapacity: 4)], hasOwnSource: true, isBranch: false, release: {})
        let loop = try Loop(pool: pool, segments: [segment], controlWakeup: Wakeup())
        loop.start()
        let limit = MonotonicClock.now + .seconds(20)
        dream.wanted = .seconds(60)
        dream.before = { wakeup.signal() }
        loop.turn(until: limit)
        dream.wanted = .milliseconds(1)
        dream.before = {}
        wakeup.signal()
        loop.turn(until: limit)
        dream.wanted = .seconds(60)
        dream.before = { loop.requestStop() }
        wakeup.signal()
        loop.turn(until: limit)
        #expect(dream.ends == [true, false, false] && MonotonicClock.now < limit)
    }

    @Test func `what one sleep found is not forgotten by the next`() throws {
        let dream = Dream()
        let loop = try loop([dream])
        loop.start()
        dream.wanted = .seconds(60)
        dream.again = .milliseconds(1)
        dream.before = { loop.requestStop() }
        let limit = MonotonicClock.now + .seconds(20)
        loop.turn(until: limit)
        loop.turn(until: limit)
        #expect(loop.isFinished && MonotonicClock.now < limit)
    }
}
