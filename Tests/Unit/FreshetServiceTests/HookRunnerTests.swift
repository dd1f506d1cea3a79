import Foundation
import FreshetCore
import TestSupport
import Testing

@testable import FreshetService

/// Real hooks in virtual time.
@Suite(.timeLimit(.minutes(5))) final class HookRunnerTests {
    private let scratch: Scratch
    private var lines: [String] = []
    private lazy var runner = HookRunner { [unowned self] level, message, channel in
        if level == .warning { lines.append("\(channel): \(message)") }
    }

    init() throws { scratch = try Scratch() }

    private func advance(to second: Int64) { runner.advance(to: .zero + .seconds(second)) }

    private func finish(at second: Int64) async throws {
        try await wait(for: "the end of the hooks", within: 60) {
            advance(to: second)
            return runner.isIdle
        }
    }

    /// Ends all hooks that run.
    private func stopAll(at second: Int64) async throws {
        runner.timeout = .seconds(1)
        var second = second
        try await wait(for: "the end of the hooks", within: 60) {
            second += 1
            advance(to: second)
            return runner.isIdle
        }
    }

    @Test func `a hook past its timeout gets SIGTERM, and a child that ignores it gets SIGKILL`() async throws
    {
        let (child, next) = (scratch.file("child"), scratch.file("next"))
        let command = "sh -c 'trap \"\" TERM; echo $$ >\(child); exec sleep 200' & wait"
        runner.add(command, channel: "a", event: "start", [:])
        runner.add("echo ran >\(next)", channel: "a", event: "stop", [:])
        advance(to: 0)
        try await wait(for: "the child", within: 60) { scratch.text("child").hasSuffix("\n") }
        advance(to: 29)
        #expect(lines.isEmpty)
        advance(to: 30)
        #expect(lines.count == 1 && lines[0].hasPrefix("a: the start hook timed out after 30 s"))
        try await finish(at: 35)
        #expect(lines.last == "a: the start hook did not end at SIGTERM and is killed")
        #expect(scratch.text("next") == "ran\n")
        try await scratch.waitForEnd(of: "child")
    }

    @Test func `what a hook leaves in the background delays no other hook, and has no timeout`() async throws
    {
        runner.add("sleep 200 & echo $! >\(scratch.file("child"))", channel: "a", event: "start", [:])
        runner.add("echo ran >\(scratch.file("next"))", channel: "a", event: "stop", [:])
        try await wait(for: "the second hook", within: 60) {
            advance(to: 0)
            return scratch.text("next") == "ran\n"
        }
        advance(to: 4)
        #expect(!runner.isIdle)
        try await finish(at: 5)
        advance(to: 1000)
        #expect(scratch.isRunning("child") && lines.isEmpty)
    }

    @Test func `a segment hook may run for minutes, and with a timeout of zero without limit`() async throws {
        runner.add("exec sleep 200", channel: "a", event: "segment", [:])
        advance(to: 0)
        advance(to: 3599)
        runner.timeout = try configuration("{ 'hook-timeout': 0 }").hookTimeout
        advance(to: 100_000)
        #expect(lines.isEmpty)
        try await stopAll(at: 100_000)
        #expect(lines.first?.contains("timed out after 1 s") == true)
    }

    @Test func `hooks that hang let those of other channels run, and at the limit the log says so`()
        async throws
    {
        for number in 0..<16 { runner.add("exec sleep 200", channel: "c\(number)", event: "start", [:]) }
        runner.add("echo ran >\(scratch.file("good"))", channel: "good", event: "start", [:])
        advance(to: 0)
        advance(to: 2)
        try await wait(for: "the other channel's hook", within: 60) { scratch.text("good") == "ran\n" }
        #expect(lines.isEmpty)
        for number in 16...HookRunner.runningLimit {
            runner.add("exec sleep 200", channel: "c\(number)", event: "start", [:])
        }
        for second: Int64 in 3..<30 { advance(to: second) }
        #expect(lines.count == 1 && lines[0].contains("the start hook is delayed"))
        try await stopAll(at: 30)
    }
}
