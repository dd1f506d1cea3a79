import FreshetNet
import FreshetWire
import Synchronization

/// The last lines of the log about one channel, for the API.
final class ChannelLog: Sendable {
    private static let lineLimit = 50
    /// A longer message is cut.
    private static let byteLimit = 240

    private struct Line {
        let time: WallTime
        let level: ServiceLog.Level
        let message: String
        /// For readers without the API's token. It is made at once, since the channel may get other URLs.
        let redacted: String
    }

    private let lines = Mutex<[Line]>([])

    /// Adds a line, and forgets the oldest if there are too many.
    func add(_ level: ServiceLog.Level, _ message: String, redaction: Redaction) {
        let whole = SafeText.line(message).cut(toByteCount: ChannelLog.byteLimit)
        let redacted = redaction.logLine(message).cut(toByteCount: ChannelLog.byteLimit)
        // Equal texts share their storage.
        let line = Line(
            time: .now, level: level, message: whole, redacted: redacted == whole ? whole : redacted)
        lines.withLock { lines in
            if lines.count == ChannelLog.lineLimit { lines.removeFirst() }
            lines.append(line)
        }
    }

    /// Writes the member `lines`, the oldest first, for a reader who `hasToken` or not.
    func write(into writer: inout JSONWriter, hasToken: Bool) {
        writer.array("lines") { writer in
            for line in lines.withLock({ $0 }) {
                writer.object { writer in
                    writer.member("time", line.time.text)
                    writer.member("level", line.level.rawValue)
                    writer.member("message", hasToken ? line.message : line.redacted)
                }
            }
        }
    }
}

extension String {
    /// This text, or its first `limit` bytes at most and an ellipsis.
    func cut(toByteCount limit: Int) -> String {
        guard utf8.count > limit else { return self }
        var end = utf8.index(startIndex, offsetBy: limit)
        while UTF8.isContinuation(utf8[end]) { end = utf8.index(before: end) }
        return String(decoding: utf8[..<end], as: UTF8.self) + "…"
    }
}
