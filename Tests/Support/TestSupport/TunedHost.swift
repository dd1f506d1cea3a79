public import Testing

/// Says that a system test needs more than an ordinary host has, and lifts that limit of `scripts/ordinary-host` for the
/// programs that the test starts. The manual must tell users of the same need.
public struct TunedHost: TestTrait, TestScoping {
    /// What an ordinary host lacks.
    public enum Tuning: String, Sendable {
        /// Socket buffers as large as this machine grants them.
        case buffers
        /// The capabilities that the test has in its namespaces.
        case capabilities
    }

    /// What the current test adds to the environment of its programs.
    @TaskLocal static var environment: [String: String] = [:]

    let tuning: Tuning
    /// The reason, which Swift Testing shows with a failure.
    public let comments: [Comment]

    /// Runs `function` with the limit lifted.
    public func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await TunedHost.$environment.withValue(["FRESHET_TUNED": tuning.rawValue]) {
            try await function()
        }
    }
}

extension Trait where Self == TunedHost {
    /// The test needs a host with `tuning`, for `reason` (``TunedHost``).
    public static func needsTunedHost(_ tuning: TunedHost.Tuning, _ reason: Comment) -> Self {
        TunedHost(tuning: tuning, comments: [reason])
    }
}
