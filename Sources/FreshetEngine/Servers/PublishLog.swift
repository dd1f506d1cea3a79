internal import FreshetCore
package import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Messages about publishers, from any thread, until the thread that logs takes them. Refusals are limited in rate.
package final class PublishLog: Sendable {
    /// One message.
    package struct Line: Sendable {
        /// How much it matters.
        package let level: PublishPoint.Level
        /// The channel that it is about, if that exists.
        package let channel: String?
        /// The sentence. It may have a peer's text.
        package let text: String
    }

    private struct State {
        var lines: [Line] = []
        var intervalStart = Instant.zero
        /// By whether they are about a channel.
        var refusalCounts: [Bool: Int] = [:]
        var omittedCount = 0
    }

    /// So many refusals are logged in each interval for channels, and as many for the rest. More are counted.
    static let refusalLimit = 20
    static let interval = Nanoseconds.seconds(10)
    private static let lineLimit = 16_384

    private let state = Mutex(State())
    private let wake: @Sendable () -> Void

    /// A log that calls `wake` after each message.
    package init(wake: @escaping @Sendable () -> Void) { self.wake = wake }

    /// Adds a message.
    package func add(_ level: PublishPoint.Level, _ text: String, channel: String? = nil) {
        state.withLock { state in
            guard state.lines.count < PublishLog.lineLimit else { return state.omittedCount += 1 }
            state.lines.append(Line(level: level, channel: channel, text: text))
        }
        wake()
    }

    /// Adds a warning that anybody can cause, unless there have been too many.
    package func addRefusal(_ text: String, channel: String? = nil) {
        addRefusal(text, channel: channel, now: MonotonicClock.now)
    }

    func addRefusal(_ text: String, channel: String?, now: Instant) {
        let isLogged = state.withLock { state in
            PublishLog.advance(&state, to: now)
            state.refusalCounts[channel != nil, default: 0] += 1
            let isLogged = state.refusalCounts[channel != nil, default: 0] <= PublishLog.refusalLimit
            if !isLogged { state.omittedCount += 1 }
            return isLogged
        }
        if isLogged { add(.warning, text, channel: channel) }
    }

    /// The messages since the last call.
    package func take() -> [Line] { take(now: MonotonicClock.now) }

    func take(now: Instant) -> [Line] {
        state.withLock { state in
            PublishLog.advance(&state, to: now)
            defer { state.lines = [] }
            return state.lines
        }
    }

    private static func advance(_ state: inout State, to now: Instant) {
        guard now - state.intervalStart >= interval else { return }
        if state.omittedCount > 0 {
            let text = "\(state.omittedCount) more messages about publishers were not logged"
            state.lines.append(Line(level: .warning, channel: nil, text: text))
        }
        (state.intervalStart, state.refusalCounts, state.omittedCount) = (now, [:], 0)
    }
}
