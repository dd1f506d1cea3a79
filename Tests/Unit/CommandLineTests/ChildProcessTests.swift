import Foundation
import TestSupport
import Testing

/// The programs that `freshet` starts are reaped, and nothing of them outlives it.
@Suite(.timeLimit(.minutes(5)))
struct ChildProcessTests {
    private let scratch: Scratch
    /// Starts a process that ignores SIGTERM, and writes its number to the file `child`.
    private let startChild: String

    init() throws {
        scratch = try Scratch()
        startChild = "trap '' TERM; sleep 200 >/dev/null & echo $! >\(scratch.file("child"))"
    }

    private func sink(running script: String) throws -> String {
        try Data(script.utf8).write(to: URL(filePath: scratch.file("script")))
        return "demux input=\(TestMedia.clip("clip.ts")) ! exec-sink command='sh \(scratch.file("script"))'"
    }

    @Test(arguments: [(0, 0), (3, 1)])
    func `a program's exit status counts although SIGCHLD was ignored`(own: Int, status: Int32) async throws {
        let pipeline = try sink(running: "cat >/dev/null; exit \(own)")
        let ended = try await run("env", ["--ignore-signal=CHLD", Freshet.path, "run", pipeline])
        #expect(ended.status == status, "\(ended)")
    }

    @Test func `a program that fails leaves no child behind`() async throws {
        let ended = try await Freshet.run("run", try sink(running: "\(startChild); exit 3"))
        #expect(ended.status == 1 && ended.errors.contains("sh exited with status 3"), "\(ended)")
        try await scratch.waitForEnd(of: "child")
    }

    @Test func `a second interrupt leaves no child behind`() async throws {
        let process = try Running(Freshet.path, ["run", try sink(running: "\(startChild); wait")])
        try await scratch.waitForStart(of: "child")
        try await wait(for: "the end of freshet", within: 60) {
            process.signal(SIGINT)
            return process.hasEnded
        }
        try await scratch.waitForEnd(of: "child")
    }

    @Test func `a service ends what its hooks have left in the background`() async throws {
        let channel = "a: { source: '\(TestMedia.clip("clip.ts"))', loop: true }"
        let hook = "[ $FRESHET_EVENT != start ] || { \(startChild); }"
        let served = try await Served("hook: \"\(hook)\", channels: { \(channel) }", in: scratch)
        try await scratch.waitForStart(of: "child")
        #expect(try await served.process.stop(within: 60).status == 0)
        try await scratch.waitForEnd(of: "child")
    }
}
