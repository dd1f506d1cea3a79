import Foundation

/// How large the simulations of unit tests are. The step `unit` runs their first seeds and shorter runs, and the step
/// `unit-full` runs them whole, by setting `FRESHET_FULL_TESTS` to 1.
public enum TestSize {
    private static let isFull = ProcessInfo.processInfo.environment["FRESHET_FULL_TESTS"] == "1"

    /// How many times larger than usual the statistical tests are: `FRESHET_TEST_SCALE`.
    public static let scale = Int(ProcessInfo.processInfo.environment["FRESHET_TEST_SCALE"] ?? "") ?? 1

    /// `full` in a full run, and else `quick`.
    public static func value<Value>(_ quick: Value, full: Value) -> Value { isFull ? full : quick }

    /// All `cases` in a full run, and else the first `count`.
    public static func first<Case>(_ count: Int, of cases: some Sequence<Case>) -> [Case] {
        isFull ? Array(cases) : Array(cases.prefix(count))
    }
}
