import Foundation
import FreshetCore
import FreshetEngine
import FreshetNet
import TestSupport
import Testing

/// One stage that runs a program, in a time of its own.
private final class ExecBench {
    private var input = PacketBatch(capacity: 128)
    private var output = PacketBatch(capacity: 16)
    let stage: AnyStage
    // Goes last, because the others may hold packets until they go themselves.
    private let pool = PacketPool(slotCount: 160)

    init<Body: Stage & ~Copyable>(_ kind: Body.Type, _ command: String) throws {
        let arguments = try StageArguments(descriptor: Body.descriptor, texts: [("command", command)])
        let context = StageContext(pool: pool, random: PRNG(seed: 1))
        stage = StageBox(try Body(arguments: arguments), context: context)
        try stage.start()
    }

    /// What the stage has not taken yet.
    var waitingCount: Int { input.count }

    /// Puts more in front of the stage than a pipe holds; how many bytes.
    func fill() -> Int {
        let bytes = [UInt8](repeating: 7, count: 1316)
        while !input.isFull, var packet = pool.allocate() {
            packet.append(bytes.span.bytes)
            input.append(packet)
        }
        return input.count * bytes.count
    }

    /// Lets the stage work when `span` has passed for it; true when it is done with an input that has ended.
    func turn(after span: Nanoseconds) throws -> Bool {
        stage.context.now = stage.context.now + span
        try stage.process(&input, into: &output)
        output.removeAll()
        return try input.isEmpty ? stage.finish(into: &output) : false
    }

    /// Takes turns, `span` of the stage's time each, until it is done; false when it is not after 10 s.
    func isDone(inStepsOf span: Nanoseconds) throws -> Bool {
        let limit = MonotonicClock.now + .seconds(10)
        while MonotonicClock.now < limit {
            if try turn(after: span) { return true }
            _ = MonotonicClock.sleep(until: MonotonicClock.now + .milliseconds(1))
        }
        return false
    }
}

@Suite struct ExecStageTests {
    /// A program that ends early, what it fails with, and how many bytes it writes.
    private static let programs: [(String, String?, Int)] = [
        ("true", nil, 0), ("false", "false exited with status 1", 0), ("head -c 1000", nil, 1000),
        ("sh -c 'head -c 1000; exit 3'", "sh exited with status 3", 1000),
    ]

    @Test(arguments: programs)
    func `a program that ends before its input does ends the pipeline, and what it wrote goes on`(
        command: String, failure: String?, byteCount: Int
    ) throws {
        let scratch = try Scratch()
        var registry = StageRegistry()
        registry.add(StageKind(CountingSource.self))
        // More than a pipe holds.
        let source = "test-count count=50000"
        let sink = "file path=\(scratch.file("written"))"
        let pipeline = try Pipeline(
            text: "\(source) ! exec command=\"\(command)\" ! \(sink)", registry: registry)
        var options = EngineOptions()
        options.threads = .inline
        let engine = try Engine(pipeline, options: options)
        try engine.start()
        let limit = MonotonicClock.now + .seconds(10)
        while !engine.isFinished, MonotonicClock.now < limit { engine.turn(upTo: .milliseconds(10)) }
        #expect(engine.isFinished)
        #expect(engine.failure?.message == failure)
        #expect(scratch.text("written").utf8.count == byteCount)
    }

    @Test(arguments: ThreadingMode.allCases)
    func `what a source program gave before it failed still goes out, each packet at its time`(
        mode: ThreadingMode
    ) throws {
        let scratch = try Scratch()
        let clip = TestMedia.clip("clip.ts")
        let source = "exec-source command='sh -c \"cat \(clip); exit 3\"'"
        let sink = "file path=\(scratch.file("copy"))"
        let pipeline = try Pipeline(text: "\(source) ! packetize ! pace speed=20 ! depacketize ! \(sink)")
        var options = EngineOptions()
        options.threads = mode
        let engine = try Engine(pipeline, options: options)
        let error = #expect(throws: PipelineError.self) { try engine.run { _ in } }
        #expect(error?.message == "sh exited with status 3")
        #expect(scratch.bytes("copy").count == FileManager.default.contents(atPath: clip)?.count)
    }

    /// In a process of its own, because its standard input is another then.
    @Test func `a source program does not wait for what is typed`() async {
        await #expect(processExitsWith: .success) {
            // Whoever waits is ended, and has failed.
            alarm(10)
            var ends: [Int32] = [-1, -1]
            let isReplaced = pipe(&ends) == 0 && dup2(ends[0], 0) == 0
            try #require(isReplaced)
            for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
            let bench = try ExecBench(ExecSourceStage.self, "cat")
            while !bench.stage.isSourceFinished {
                _ = try bench.turn(after: .zero)
                usleep(1000)
            }
        }
    }

    @Test func `a program that is slow to read gets all of a stream that has ended`() throws {
        let scratch = try Scratch()
        let gate = scratch.file("gate")
        let command = "until [ -e \(gate) ]; do sleep 0.01; done; cat >\(scratch.file("copy"))"
        let bench = try ExecBench(ExecSinkStage.self, "sh -c \"\(command)\"")
        let byteCount = bench.fill()
        for _ in 0..<2 { #expect(try !bench.turn(after: .seconds(60))) }
        #expect(FileManager.default.createFile(atPath: gate, contents: nil))
        #expect(try bench.isDone(inStepsOf: .zero))
        #expect(scratch.bytes("copy").count == byteCount)
    }

    @Test func `a program that reads nothing does not keep a pipeline from ending that is told to`() throws {
        let bench = try ExecBench(ExecSinkStage.self, "sleep 77")
        _ = bench.fill()
        for _ in 0..<2 { #expect(try !bench.turn(after: .seconds(60))) }
        #expect(bench.waitingCount > 0)
        bench.stage.context.isStopping = true
        #expect(try bench.isDone(inStepsOf: .milliseconds(100)))
    }

    @Test func `a program that works on at the end of the stream is waited for, and that is reported`() throws
    {
        let scratch = try Scratch()
        let gate = scratch.file("gate")
        let command = "until [ -e \(gate) ]; do sleep 0.01; done; echo done >\(scratch.file("result"))"
        let bench = try ExecBench(ExecSinkStage.self, "sh -c \"\(command)\"")
        for _ in 0..<5 { #expect(try !bench.turn(after: .seconds(60))) }
        let noticeCount = bench.stage.context.events.count
        #expect(noticeCount == 1)
        #expect(FileManager.default.createFile(atPath: gate, contents: nil))
        #expect(try bench.isDone(inStepsOf: .seconds(60)))
        #expect(scratch.text("result") == "done\n")
    }

    @Test func `what a program has left behind keeps no pipeline from ending that is told to`() async throws {
        let scratch = try Scratch()
        let command = "sleep 77 & echo $! >\(scratch.file("left"))"
        let bench = try ExecBench(ExecStage.self, "sh -c \"\(command)\"")
        try await scratch.waitForStart(of: "left")
        bench.stage.context.isStopping = true
        #expect(try bench.isDone(inStepsOf: .milliseconds(100)))
        try await scratch.waitForEnd(of: "left")
    }

    /// The second program does not listen when it is told to end.
    @Test(arguments: ["", "trap '' TERM;"])
    func `after Ctrl-C a program that stays is ended with what it has started, and that is no failure`(
        beginning: String
    ) async throws {
        let scratch = try Scratch()
        let command = "\(beginning) sleep 77 & echo $! >\(scratch.file("started")); wait"
        let bench = try ExecBench(ExecSinkStage.self, "sh -c \"\(command)\"")
        try await scratch.waitForStart(of: "started")
        bench.stage.context.isStopping = true
        #expect(try bench.isDone(inStepsOf: .milliseconds(100)))
        try await scratch.waitForEnd(of: "started")
    }

    @Test(arguments: ["", "trap '' TERM;"])
    func `what a program leaves running has time to finish, and is then stopped with a notice`(
        beginning: String
    ) async throws {
        let scratch = try Scratch()
        let command =
            "\(beginning) sleep 77 & echo $! >\(scratch.file("left")); echo $$ >\(scratch.file("sh"))"
        let bench = try ExecBench(ExecSinkStage.self, "sh -c \"\(command)\"")
        try await scratch.waitForStart(of: "sh")
        try await scratch.waitForEnd(of: "sh")
        for _ in 0..<4 { #expect(try !bench.turn(after: .seconds(1))) }
        #expect(scratch.isRunning("left"))
        #expect(try bench.isDone(inStepsOf: .milliseconds(100)))
        let noticeCount = bench.stage.context.events.count
        #expect(noticeCount == 1)
        try await scratch.waitForEnd(of: "left")
    }
}
