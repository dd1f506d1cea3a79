import Foundation
import Testing

/// Something did not come about in time.
public struct TimedOut: Error, CustomStringConvertible {
    /// What was waited for.
    public let description: String
    /// The place of the `timing` block inside which the error was thrown.
    var timingLocation: SourceLocation?

    /// A failure to see `what`.
    public init(_ what: String) { description = "waited in vain for \(what)" }
}

/// Waits until `condition` holds, looking every few milliseconds; throws ``TimedOut`` after `seconds`.
public func wait(
    for what: @autoclosure () -> String, within seconds: Double = 10, until condition: () throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while true {
        // The condition may be slow, so only one that began after the deadline counts as the last.
        let isLast = ContinuousClock.now >= deadline
        if try condition() { return }
        if isLast { throw TimedOut(what()) }
        try await Task.sleep(for: .milliseconds(5))
    }
}

/// Runs a program again and again until its output satisfies `condition`; throws ``TimedOut`` after `seconds`.
public func waitForOutput(
    of start: @autoclosure () throws -> Running, within seconds: Double = 30,
    until condition: (String) -> Bool
) async throws {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while true {
        let outcome = try await start().end()
        if condition(outcome.output) { return }
        if ContinuousClock.now >= deadline { throw TimedOut("other output of \(outcome)\n\(outcome.output)") }
        try await Task.sleep(for: .milliseconds(100))
    }
}
