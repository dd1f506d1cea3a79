import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

/// A source that has ended and still names a deadline that has passed.
private struct EndedSource: Stage, ~Copyable {
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-ended", summary: "ends", takes: .none, gives: .bytes, parameters: [], example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        context.finishSource()
    }

    var nextDeadline: Instant? { .zero }
}

/// A source that breaks off at once.
private struct BrokenSource: Stage, ~Copyable {
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-broken", summary: "breaks off", takes: .none, gives: .bytes, parameters: [],
            example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) { throw .failure("broke off") }
}

/// A sink that has enough from the start.
private struct ContentSink: Stage, ~Copyable {
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-content", summary: "asks for the end", takes: .bytes, gives: .none, parameters: [],
            example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) { context.requestStop() }
}

/// A sink that takes its time to end.
private struct SlowSink: Stage, ~Copyable {
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-slow", summary: "waits", takes: .bytes, gives: .none, parameters: [], example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {}

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool { context.now >= milliseconds(900) }

    var nextDeadline: Instant? { milliseconds(900) }
}

/// A source that has ended, and has more to give than its output takes.
private struct FullSource: Stage, ~Copyable {
    init(arguments: StageArguments) throws(StageError) {}

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-full", summary: "drains", takes: .none, gives: .bytes, parameters: [], example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        context.finishSource()
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        while !output.isFull, let packet = context.allocate() { output.append(packet) }
        return false
    }

    var nextDeadline: Instant? { .zero }
}

private func milliseconds(_ count: Int64) -> Instant { .zero + .milliseconds(count) }

@Suite struct PipelineSegmentTests {
    private func step<Body: Stage & ~Copyable>(
        _ kind: Body.Type, _ pool: PacketPool, at location: FreshetEngine.SourceLocation? = nil
    ) throws -> SegmentStep {
        let arguments = try StageArguments(descriptor: Body.descriptor, texts: [])
        let context = StageContext(pool: pool, random: PRNG(seed: 1))
        return SegmentStep(
            StageBox(try Body(arguments: arguments), context: context), at: location, batchCapacity: 4)
    }

    @Test func `a source that has ended does not keep the segment awake while the rest drains`() throws {
        let pool = PacketPool(slotCount: 4)
        let segment = PipelineSegment(
            [try step(EndedSource.self, pool), try step(SlowSink.self, pool)], hasOwnSource: true,
            isBranch: false, release: {})
        try segment.start(now: milliseconds(1))
        _ = segment.turn(now: milliseconds(2))
        #expect(!segment.isDone)
        #expect(segment.nextDeadline == milliseconds(900))
        _ = segment.turn(now: milliseconds(900))
        #expect(segment.isDone)
    }

    @Test func `a stage that finishes into a full output waits for the stage behind it`() throws {
        let pool = PacketPool(slotCount: 16)
        let segment = PipelineSegment(
            [try step(FullSource.self, pool), try step(SlowSink.self, pool)], hasOwnSource: true,
            isBranch: false,
            release: {})
        try segment.start(now: milliseconds(1))
        for time: Int64 in [2, 3] { _ = segment.turn(now: milliseconds(time)) }
        #expect(segment.nextDeadline == milliseconds(900))
    }

    @Test func `a source that breaks off ends its segment when the rest has drained, not before`() throws {
        let pool = PacketPool(slotCount: 4)
        let source = try step(
            BrokenSource.self, pool, at: SourceLocation(file: "pipeline", line: 1, column: 1))
        let sink = try step(SlowSink.self, pool, at: SourceLocation(file: "pipeline", line: 1, column: 9))
        let segment = PipelineSegment([source, sink], hasOwnSource: true, isBranch: false, release: {})
        try segment.start(now: milliseconds(1))
        _ = segment.turn(now: milliseconds(2))
        #expect(!segment.isDone && !segment.mustEndAll)
        #expect(segment.nextDeadline == milliseconds(900))
        _ = segment.turn(now: milliseconds(900))
        #expect(segment.isDone && !segment.mustEndAll)
        #expect(segment.failure?.message == "broke off")
    }

    @Test(arguments: [true, false])
    func `a stage that asks for the end ends its branch itself, and no other segment`(isBranch: Bool) throws {
        let pool = PacketPool(slotCount: 4)
        let inlet = StageBox(
            BranchInlet(TeeBranch(capacity: 4, policy: .wait)),
            context: StageContext(pool: pool, random: PRNG(seed: 1)))
        let segment = PipelineSegment(
            [SegmentStep(inlet, at: nil, batchCapacity: 4), try step(ContentSink.self, pool)],
            hasOwnSource: false, isBranch: isBranch, release: {})
        try segment.start(now: milliseconds(1))
        _ = segment.turn(now: milliseconds(2))
        #expect(segment.isStopRequested)
        #expect(segment.isDone == isBranch)
    }
}
