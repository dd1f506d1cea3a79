internal import FreshetCore
internal import FreshetNet
internal import Synchronization

/// What the operator should be told about a stream's HTTP outputs. The same notice is given once in ten minutes.
final class StreamNotices: Sendable {
    private static let repeatInterval = Nanoseconds.seconds(600)
    private static let countLimit = 32

    private let state = Mutex<(waiting: [String], recent: [(text: String, time: Instant)])>(([], []))

    /// Adds `text`. One that `mayRepeat` reports a change of state, and is always given.
    func post(_ text: String, mayRepeat: Bool = false) {
        let now = MonotonicClock.now
        state.withLock { state in
            let isRecent = state.recent.contains {
                $0.text == text && now - $0.time < StreamNotices.repeatInterval
            }
            guard mayRepeat || !isRecent, state.waiting.last != text else { return }
            state.recent = state.recent.suffix(StreamNotices.countLimit) + [(text, now)]
            state.waiting = state.waiting.suffix(StreamNotices.countLimit) + [text]
        }
    }

    /// Removes and returns the oldest notice.
    func pop() -> String? { state.withLock { $0.waiting.isEmpty ? nil : $0.waiting.removeFirst() } }
}
