import Foundation
import Synchronization
import TestSupport
import Testing

/// Which failures of tests in real time count.
@Suite struct JudgedUndisturbedTests {
    /// What a test does in its runs, and how often the machine stands still in each.
    private final class Runs: Sendable {
        let count = Atomic<Int>(0)
        let standstills = Atomic<Int>(0)

        func judge(_ body: @Sendable (_ run: Int) async throws -> Void) async throws {
            let trait = JudgedUndisturbed { self.standstills.load(ordering: .relaxed) }
            let test = try #require(Test.current)
            try await trait.provideScope(for: test, testCase: nil) {
                try await body(self.count.add(1, ordering: .relaxed).newValue)
            }
        }
    }

    @Test("A test that passes is run once, whatever the machine does")
    func passes() async throws {
        let runs = Runs()
        try await runs.judge { _ in runs.standstills.add(1, ordering: .relaxed) }
        #expect(runs.count.load(ordering: .relaxed) == 1)
    }

    @Test("A failure while the machine stood still does not count, and the test is run again")
    func excused() async throws {
        let runs = Runs()
        try await runs.judge { run in
            if run < 3 { runs.standstills.add(1, ordering: .relaxed) }
            #expect(run >= 3)
        }
        #expect(runs.count.load(ordering: .relaxed) == 3)
    }

    @Test("A failure on a machine that was there counts at once")
    func counts() async throws {
        let runs = Runs()
        await withKnownIssue { try await runs.judge { _ in Issue.record("wrong") } }
        #expect(runs.count.load(ordering: .relaxed) == 1)
    }

    @Test("Who fails in every run fails, though the machine stood still in each")
    func last() async throws {
        let runs = Runs()
        await withKnownIssue {
            try await runs.judge { _ in
                runs.standstills.add(1, ordering: .relaxed)
                Issue.record("wrong")
            }
        }
        #expect(runs.count.load(ordering: .relaxed) == 4)
    }

    private typealias Verdict = (runs: Int, failures: [String])

    /// Judges `body` with a stall in its first run, and nothing else in later runs. Gives the number of runs, and the
    /// failures that count.
    private func stalled(_ body: @Sendable () async throws -> Void) async throws -> Verdict {
        let runs = Runs()
        let failures = Mutex<[String]>([])
        try await withKnownIssue(isIntermittent: true) {
            try await runs.judge { run in
                guard run == 1 else { return }
                runs.standstills.add(1, ordering: .relaxed)
                try await body()
            }
        } matching: { issue in
            failures.withLock { $0.append("\(issue)") }
            return true
        }
        return (runs.count.load(ordering: .relaxed), failures.withLock { $0 })
    }

    @Test("A marked failure counts during a stall, and the test is not rerun for the excused ones")
    func marked() async throws {
        let (runs, failures) = try await stalled {
            Issue.record("late")
            neverExcused { Issue.record("wrong count") }
            Issue.record("late again")
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("wrong count"), "\(failures)")
    }

    @Test("A marked expectation that holds leaves the other failures excused")
    func markedAndMet() async throws {
        let (runs, failures) = try await stalled {
            neverExcused { #expect(Bool(true)) }
            throw TimedOut("a packet")
        }
        #expect(runs == 2 && failures.isEmpty, "\(failures)")
    }

    /// A TS packet for each digit, filled with that digit. The packet of "0" stands for a null packet.
    private static func stream(_ digits: String) -> Data {
        Data(digits.utf8.flatMap { [0x47] + [UInt8](repeating: $0, count: 187) })
    }

    private func compare(_ got: Data, strict: Bool = true) async throws -> Verdict {
        try await stalled {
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
        let (runs, failures) = try await stalled { try await Self.shell(script, isFreshet: isFreshet).end() }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("crashed"), "\(failures)")
    }

    @Test("A crash counts if the test never waits for the process")
    func crashUnseen() async throws {
        let (runs, failures) = try await stalled {
            let running = try Self.shell("echo '*** Program crashed' >&2; exec sleep 60")
            try await wait(for: "the message", within: 60) { !running.errors.isEmpty }
        }
        #expect(runs == 1 && failures.count == 1 && failures[0].contains("crashed"), "\(failures)")
    }

    @Test("A crash after the test's signal counts for Freshet only", arguments: [true, false])
    func crashAtStop(isFreshet: Bool) async throws {
        let (runs, failures) = try await stalled {
            let script = "trap 'kill -SEGV $$' TERM; echo ready; for _ in $(seq 600); do sleep 0.1; done"
            let running = try Self.shell(script, isFreshet: isFreshet)
            try await wait(for: "the trap", within: 60) { !running.output.isEmpty }
            try await running.stop(SIGTERM, within: 60)
        }
        #expect(runs == 1 && failures.count == (isFreshet ? 1 : 0), "\(failures)")
    }

    @Test("A signal from the test, a failure status and a timeout are no crashes")
    func noCrash() async throws {
        let (runs, failures) = try await stalled {
            try await Self.shell("exec sleep 60").stop(SIGKILL, within: 60)
            try await Self.shell("exit 1").end()
            _ = try Self.shell("exec sleep 60")
            try await Self.shell("exec sleep 60").end(within: 0)
        }
        #expect(runs == 2 && failures.isEmpty, "\(failures)")
    }
}
