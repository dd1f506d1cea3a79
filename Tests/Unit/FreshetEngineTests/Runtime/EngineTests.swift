import FreshetCore
import FreshetEngine
import FreshetMedia
import Glibc
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct EngineTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// An engine whose source waits for a named pipe that nobody writes to.
    private func waitingEngine(_ name: String, threads: ThreadingMode) throws -> Engine {
        try #require(mkfifo(scratch.file(name), 0o600) == 0)
        var options = EngineOptions()
        options.threads = threads
        let text = "demux input=\(scratch.file(name)) ! file path=\(scratch.file("\(name).ts"))"
        return try Engine(Pipeline(text: text), options: options)
    }

    @Test(arguments: ThreadingMode.allCases)
    func `a stop ends the waits of its own pipeline, and of no other`(mode: ThreadingMode) async throws {
        let stopped = try waitingEngine("stopped", threads: mode)
        let other = try waitingEngine("other", threads: EngineOptions().threads)
        try other.start()
        defer { other.stop() }
        stopped.stop()
        try stopped.run { _ in }
        try #require(!MediaInterrupt.isRequested)

        let clip = TestMedia.clip("clip.ts")
        let written = try await run("cp", [clip, scratch.file("other")], within: 60)
        #expect(written.status == 0)
        try await wait(for: "the end of the other pipeline", within: 60) { other.isFinished }
        #expect(try await run("cmp", [clip, scratch.file("other.ts")]).status == 0)
    }
}
