import Foundation
import Synchronization
public import Testing

/// Reruns a real-time test once, if only checks inside `timing` have failed and the host has stalled during the test.
///
/// Any other failure counts at once and prevents the rerun. So do corrupt recordings, crashes and answers that differ
/// from the API's description, even inside `timing`. In the second run every failure counts.
public struct RerunAfterStall: SuiteTrait, TestTrait, TestScoping {
    /// True in a test that has this trait.
    @TaskLocal fileprivate static var isActive = false
    /// True inside `timing`. An issue is matched on the task that records it, so the match sees this value.
    @TaskLocal fileprivate static var isTiming = false
    /// The most characters of a failure that a `RERUN` line repeats.
    private static let summaryLimit = 300

    private let stallCount: @Sendable () -> Int
    private let report: @Sendable (String) -> Void

    /// A trait that reads the number of stalls so far from `stallCount`, and passes a line for each rerun to `report`.
    public init(stallCount: @escaping @Sendable () -> Int, report: @escaping @Sendable (String) -> Void) {
        self.stallCount = stallCount
        self.report = report
    }

    /// On a suite, the trait applies to each test.
    public var isRecursive: Bool { true }

    /// Runs `function`, and runs it again if a stall excuses all of its failures.
    public func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        // A test may have the trait both by itself and from its suite.
        if RerunAfterStall.isActive { return try await function() }
        try await RerunAfterStall.$isActive.withValue(true) {
            guard let excused = try await firstRun(function) else { return }
            report(RerunAfterStall.line(for: test, excused: excused))
            try await function()
        }
    }

    /// Runs `function`. Returns its first failure if all are excused, and otherwise `nil`.
    private func firstRun(_ function: @Sendable () async throws -> Void) async throws -> Issue? {
        let earlierStallCount = stallCount()
        let excused = Mutex<Issue?>(nil)
        let hasFailed = Atomic<Bool>(false)
        try await withKnownIssue("the host stalled during this run", isIntermittent: true) {
            do {
                try await function()
            } catch is ExpectationFailedError {
                // `#require` has recorded its failure before it throws.
            }
        } matching: { issue in
            let isTiming = RerunAfterStall.isTiming || issue.timingLocation != nil
            guard isTiming, stallCount() > earlierStallCount else {
                hasFailed.store(true, ordering: .relaxed)
                return false
            }
            excused.withLock { $0 = $0 ?? issue }
            return true
        }
        return hasFailed.load(ordering: .relaxed) ? nil : excused.withLock { $0 }
    }

    private static func line(for test: Test, excused issue: Issue) -> String {
        let name = ([test.id.moduleName] + test.id.nameComponents).joined(separator: ".")
        let location = issue.timingLocation ?? issue.sourceLocation ?? test.sourceLocation
        let summary = "\(issue)".prefix(summaryLimit).split(whereSeparator: \.isWhitespace)
        return "RERUN \(name) at \(location.fileName):\(location.line): \(summary.joined(separator: " "))"
    }
}

extension Issue {
    /// The place of the `timing` block, if this issue is a timeout that was thrown inside one.
    fileprivate var timingLocation: SourceLocation? { (error as? TimedOut)?.timingLocation }
}

extension Trait where Self == RerunAfterStall {
    /// Reruns the test once if a stall of the host may have failed a check inside `timing` (``RerunAfterStall``).
    public static var rerunAfterStall: Self {
        RerunAfterStall(
            stallCount: { HostStalls.count },
            report: { FileHandle.standardOutput.write(Data("\($0)\n".utf8)) })
    }
}

/// Marks checks that a stall of the host can fail: a duration, a rate, a count of failovers, or loss under a short
/// latency or at a rate that fills a socket's buffer. The test must have the trait `.rerunAfterStall`.
///
/// Of the errors that `body` throws, a stall excuses only ``TimedOut``.
public func timing<Value>(
    sourceLocation: SourceLocation = #_sourceLocation, _ body: () throws -> Value
) rethrows -> Value {
    expectTrait(at: sourceLocation)
    do {
        return try RerunAfterStall.$isTiming.withValue(true, operation: body)
    } catch var timeout as TimedOut {
        timeout.timingLocation = sourceLocation
        throw timeout
    }
}

/// Marks asynchronous checks and waits that a stall of the host can fail.
public func timing<Value>(
    sourceLocation: SourceLocation = #_sourceLocation, isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Value
) async rethrows -> Value {
    expectTrait(at: sourceLocation)
    do {
        return try await RerunAfterStall.$isTiming.withValue(true) { try await body() }
    } catch var timeout as TimedOut {
        timeout.timingLocation = sourceLocation
        throw timeout
    }
}

private func expectTrait(at sourceLocation: SourceLocation) {
    if RerunAfterStall.isActive { return }
    Issue.record("a test that uses timing needs the trait .rerunAfterStall", sourceLocation: sourceLocation)
}

/// Records failures that count even inside `timing`.
func neverExcused(_ body: () -> Void) {
    RerunAfterStall.$isTiming.withValue(false, operation: body)
}
