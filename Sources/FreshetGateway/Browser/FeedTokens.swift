internal import FreshetCore
internal import FreshetNet
internal import Synchronization

/// Proves that a page may read one stream by plain HTTP, so that it may have the WebSocket too.
///
/// A browser sends its viewer's cookies and password with any page's WebSocket, and CORS does not apply. A response for any
/// origin, however, is readable only if it was fetched without them. So behind a login, only the stream's own page gets a
/// feed token.
final class FeedTokens: Sendable {
    /// A feed token is given out for so long, and is accepted for twice as long.
    private static let interval = Nanoseconds.seconds(300)

    private let issued = Mutex<[(text: String, start: Instant)]>([])

    /// The feed token to give out at `now`.
    func current(at now: Instant) -> String {
        issued.withLock { issued in
            if let newest = issued.last, now - newest.start < FeedTokens.interval { return newest.text }
            let text = String(SystemRandom.next(), radix: 16) + String(SystemRandom.next(), radix: 16)
            issued = issued.suffix(1) + [(text, now)]
            return text
        }
    }

    /// True when `feedToken` is one that was given out recently.
    func accepts(_ feedToken: String?, at now: Instant) -> Bool {
        issued.withLock { $0.contains { $0.text == feedToken && now - $0.start < FeedTokens.interval * 2 } }
    }
}
