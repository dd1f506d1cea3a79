import Synchronization
public import Testing

/// Reruns a real-time test that fails during a host stall (``Standstills``), up to four runs. The last run always counts.
///
/// A stall excuses a missed deadline or packet loss; such failures are printed as known issues. It excuses nothing
/// inside ``neverExcused(_:)``, which covers corrupt recordings (``expectOnlyLoss(_:_:_:sourceLocation:)``) and crashes
/// (``Running``). A test with a failure that counts is not rerun.
public struct JudgedUndisturbed: SuiteTrait, TestTrait, TestScoping {
    private static let runs = 4
    /// False inside ``neverExcused(_:)``. An issue is matched on the task that records it, so the match sees this.
    @TaskLocal fileprivate static var isExcusable = true

    private let standstills: @Sendable () -> Int

    /// A judge who asks `standstills` how many there have been.
    public init(standstills: @escaping @Sendable () -> Int = { Standstills.count }) {
        self.standstills = standstills
    }

    /// For every test of a suite.
    public var isRecursive: Bool { true }

    /// Runs `function` until it passes, has a failure that counts, or has had its runs.
    public func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        for _ in 1..<JudgedUndisturbed.runs {
            let before = standstills()
            let wasExcused = Atomic<Bool>(false)
            let hasFailed = Atomic<Bool>(false)
            try await withKnownIssue(
                "the machine stood still meanwhile, so this run does not count", isIntermittent: true
            ) {
                try await function()
            } matching: { _ in
                guard JudgedUndisturbed.isExcusable, standstills() > before else {
                    hasFailed.store(true, ordering: .relaxed)
                    return false
                }
                wasExcused.store(true, ordering: .relaxed)
                return true
            }
            if hasFailed.load(ordering: .relaxed) || !wasExcused.load(ordering: .relaxed) { return }
        }
        try await function()
    }
}

extension Trait where Self == JudgedUndisturbed {
    /// A failure while the machine stood still does not count: the test is run again (``JudgedUndisturbed``).
    public static var judgedUndisturbed: Self { JudgedUndisturbed() }
}

/// Runs expectations that no stall can explain, such as "delivered plus lost equals sent". Their failures always count.
///
/// An error that `body` throws is judged like any other.
public func neverExcused(_ body: () throws -> Void) rethrows {
    try JudgedUndisturbed.$isExcusable.withValue(false, operation: body)
}
