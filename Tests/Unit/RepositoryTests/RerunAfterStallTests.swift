import Foundation
import Synchronization
import TestSupport
import Testing

/// Which failures of real-time tests count.
@Suite struct RerunAfterStallTests {
    /// Runs a test's body under the trait, with simulated stalls.
    private final class Runs: Sendable {
        private struct State {
            var count = 0
            var stallCount = 0
            var failures: [String] = []
            var lines: [String] = []
        }

        private let state = Mutex(State())

        var count: Int { state.withLock { $0.count } }
        /// The failures that count.
        var failures: [String] { state.withLock { $0.failures } }
        /// What the trait has reported.
        var lines: [String] { state.withLock { $0.lines } }

        func stall() { state.withLock { $0.stallCount += 1 } }

        func applyTrait(_ body: @Sendable () async throws -> Void) async throws {
            let trait = RerunAfterStall(
                stallCount: { self.state.withLock { $0.stallCount } },
                report: { line in self.state.withLock { $0.lines.append(line) } })
            try await trait.provideScope(for: #require(Test.current), testCase: nil, performing: body)
        }

        func judge(_ body: @Sendable () async throws -> Void) async throws {
            try await withKnownIssue(isIntermittent: true) {
                try await applyTrait {
                    state.withLock { $0.count += 1 }
                    try await body()
                }
            } matching: { issue in
                // An error is matched each time that it leaves a scope.
                self.state.withLock { if $0.failures.last != "\(issue)" { $0.failures.append("\(issue)") } }
                return true
            }
        }
    }

    private typealias Verdict = (runs: Int, failures: [String])

    private let runs = Runs()

    /// Judges a test that has a stall and `body` in its first run, and nothing in a second.
    private func stalled(_ body: @Sendable () async throws -> Void) async throws -> Verdict {
        try await runs.judge {
            guard runs.count == 1 else { return }
            runs.stall()
            try await body()
        }
        #expect(runs.lines.count == runs.count - 1)
        return (runs.count, runs.failures)
    }

    private func stalledInTiming(_ body: @Sendable () async throws -> Void) async throws -> Verdict {
        try await stalled { try await timing { try await body() } }
    }

    @Test("A test that passes is run once, even after a stall")
    func passes() async throws {
        let (runs, failures) = try await stalled { #expect(timing { 7 } == 7) }
        #expect(runs == 1 && failures.isEmpty, "\(failures)")
    }

    @Test("A stall excuses timing checks, and one line names the test, the position and the first check")
    func excused() async throws {
        let place = #_sourceLocation
        let verdict = try await stalled {
            timing { #expect(Bool(false), "too\nlate", sourceLocation: place) }
            timing { #expect(Bool(false), "late again") }
        }
        #expect(verdict.runs == 2 && verdict.failures.isEmpty, "\(verdict)")
        let line = try #require(runs.lines.first)
        #expect(line.hasPrefix("RERUN RepositoryTests.RerunAfterStallTests.excused() at "))
        #expect(line.contains("RerunAfterStallTests.swift:\(place.line): ") && line.hasSuffix("too late"))
    }

    @Test(
        "A timing check counts at once if the host has stalled only before the test",
        arguments: [false, true])
    func noStall(isTimeout: Bool) async throws {
        runs.stall()
        try await runs.judge {
            try timing {
                if isTimeout { throw TimedOut("a packet") }
                Issue.record("late")
            }
        }
        #expect(runs.count == 1 && runs.failures.count == 1 && runs.lines.isEmpty)
    }

    @Test("The second run counts whole, also if a test has the trait twice", arguments: [false, true])
    func secondRun(isNested: Bool) async throws {
        let body: @Sendable () -> Void = {
            runs.stall()
            timing { #expect(Bool(false), "late") }
        }
        try await runs.judge { if isNested { try await runs.applyTrait(body) } else { body() } }
        #expect(runs.count == 2 && runs.failures.count == 1 && runs.lines.count == 1)
    }

    @Test("An unmarked failure counts after a stall, and prevents the rerun")
    func unmarked() async throws {
        let (runs, failures) = try await stalled {
            timing { #expect(Bool(false), "late") }
            Issue.record("wrong count")
            timing { #expect(Bool(false), "late again") }
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("wrong count"), "\(failures)")
    }

    @Test(
        "A stall excuses a timeout or a requirement only inside timing", arguments: [false, true],
        [false, true])
    func thrown(isMarked: Bool, isTimeout: Bool) async throws {
        let body: @Sendable () throws -> Void = {
            try #require(isTimeout)
            throw TimedOut("a packet")
        }
        let (runs, failures) = try await stalled { try isMarked ? timing(body) : body() }
        #expect(runs == (isMarked ? 2 : 1) && failures.isEmpty == isMarked, "\(failures)")
    }

    @Test("No stall excuses another error")
    func otherError() async throws {
        let (runs, failures) = try await stalledInTiming { throw CocoaError(.fileNoSuchFile) }
        #expect(runs == 1 && failures.count == 1, "\(failures)")
    }

    @Test("A test without the trait fails if it uses timing")
    func withoutTrait() async {
        withKnownIssue { timing {} }
        await withKnownIssue { await timing { await Task.yield() } }
    }

    @Test("No stall excuses an answer that differs from the API's description")
    func description() async throws {
        let (runs, failures) = try await stalledInTiming {
            APIDescription.expect(status: 418, body: "", of: "/healthz", curlOptions: [])
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("openapi.json"), "\(failures)")
    }

    /// A TS packet for each digit, filled with that digit. The packet of "0" stands for a null packet.
    private static func stream(_ digits: String) -> Data {
        Data(digits.utf8.flatMap { [0x47] + [UInt8](repeating: $0, count: 187) })
    }

    private func compare(_ got: Data, strict: Bool = true) async throws -> Verdict {
        try await stalledInTiming {
            let scratch = try Scratch()
            try Self.stream("1020304").write(to: URL(fileURLWithPath: scratch.file("sent")))
            try got.write(to: URL(fileURLWithPath: scratch.file("got")))
            #expect(difference(scratch.file("sent"), scratch.file("got"), strict: strict) == nil)
        }
    }

    static let lossy: [Data] = ["", "102", "304", "1234", "1004"].map(stream) + [stream("103").dropLast(100)]
    static let corrupt: [Data] = {
        let whole = stream("1020304")
        let edited: [Data] = [whole.dropFirst(), whole.dropLast() + Data([0]), whole + Data([0x47])]
        return ["1020904", "10220304", "1030204", "10203044", "132", "100004"].map(stream) + edited
    }()

    @Test("A stall excuses a recording that only lacks packets", arguments: lossy)
    func loss(got: Data) async throws {
        let (runs, failures) = try await compare(got)
        #expect(runs == 2 && failures.isEmpty, "\(failures)")
    }

    @Test("No stall excuses altered, repeated, reordered or shifted bytes", arguments: corrupt)
    func corruption(got: Data) async throws {
        let (runs, failures) = try await compare(got)
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("is corrupt"), "\(failures)")
    }

    @Test("A stall excuses every difference of a comparison that is not strict")
    func notStrict() async throws {
        let (runs, failures) = try await compare(Self.stream("1020904"), strict: false)
        #expect(runs == 2 && failures.isEmpty, "\(failures)")
    }

    /// A shell that runs `script`, with a command line that names Freshet or not.
    private static func shell(_ script: String, isFreshet: Bool = true) throws -> Running {
        try Running("sh", ["-c", "ulimit -c 0; " + script, isFreshet ? Freshet.path : "peer"])
    }

    @Test(
        "No stall excuses a crash, even if the test ignores the status",
        arguments: [
            ("kill -SEGV $$", true), ("kill -KILL $$", true), ("exit 132", true),
            ("echo 'A.swift:1: Fatal error: Index out of range' >&2", true), ("kill -SEGV $$", false),
        ])
    func crash(script: String, isFreshet: Bool) async throws {
        let (runs, failures) = try await stalledInTiming {
            try await Self.shell(script, isFreshet: isFreshet).end()
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("crashed"), "\(failures)")
    }

    @Test("A crash counts if the test never waits for the process")
    func crashUnseen() async throws {
        let (runs, failures) = try await stalledInTiming {
            let running = try Self.shell("echo '*** Program crashed' >&2; exec sleep 60")
            try await wait(for: "the message", within: 60) { !running.errors.isEmpty }
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("crashed"), "\(failures)")
    }

    @Test("A crash after the test's signal counts for Freshet only", arguments: [true, false])
    func crashAtStop(isFreshet: Bool) async throws {
        let (runs, failures) = try await stalledInTiming {
            let script = "trap 'kill -SEGV $$' TERM; echo ready; for _ in $(seq 600); do sleep 0.1; done"
            let running = try Self.shell(script, isFreshet: isFreshet)
            try await wait(for: "the trap", within: 60) { !running.output.isEmpty }
            try await running.stop(SIGTERM, within: 60)
        }
        #expect(runs == 1 && failures.count == (isFreshet ? 1 : 0), "\(failures)")
    }

    @Test("A signal from the test, a failure status and a timeout are no crashes")
    func noCrash() async throws {
        let (runs, failures) = try await stalledInTiming {
            try await Self.shell("exec sleep 60").stop(SIGKILL, within: 60)
            try await Self.shell("exit 1").end()
            _ = try Self.shell("exec sleep 60")
            try await Self.shell("exec sleep 60").end(within: 0)
        }
        #expect(runs == 2 && failures.isEmpty, "\(failures)")
    }
}
