import FreshetNet
import FreshetWire
import Glibc

/// The service's log on standard error: one line for each event, with time, level and channel.
///
/// The journal has the time and the level in fields of its own.
final class ServiceLog {
    /// How lines are written.
    enum Format: String, CaseIterable { case text, json }

    /// How much a line matters, from least to most.
    enum Level: String, CaseIterable {
        case debug, info, warning, error

        fileprivate var rank: Int { Level.allCases.firstIndex(of: self) ?? 0 }
    }

    var format = Format.text
    /// Lines below this level are left out.
    var level = Level.info
    /// Gets each line about a channel from `info` up, whatever the ``level``.
    var channelObserver: ((_ channel: String, Level, String) -> Void)?
    /// Explains warnings and errors.
    let sandbox = Sandbox.own
    private let isJournal: Bool
    /// The warnings and errors during ``collectProblems(during:)``.
    private var problems: [String]?
    /// Lines that standard error had no space for.
    private var droppedCount = 0

    init(isJournal: Bool = Journal.isStandardError) { self.isJournal = isJournal }

    /// Runs `body`, and returns the warnings and errors that it logs, whatever the ``level``.
    func collectProblems(during body: () -> Void) -> [String] {
        problems = []
        body()
        return problems.take() ?? []
    }

    /// Writes `message`, without its secrets. A reader that has stopped does not hold up the service.
    func write(_ level: Level, _ message: String, channel: String? = nil) {
        var message = message
        if level.rank >= Level.warning.rank {
            message = sandbox?.explained(message) ?? message
            problems?.append((channel.map { "channel \($0): " } ?? "") + SafeText.line(message))
        }
        if let channel, level != .debug { channelObserver?(channel, level, message) }
        guard level.rank >= self.level.rank else { return }
        var writable = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        guard poll(&writable, 1, droppedCount == 0 ? 100 : 0) > 0 else {
            droppedCount += 1
            return
        }
        var text = ""
        if droppedCount > 0 {
            text = line(
                .warning, "\(droppedCount) lines were dropped: the log was not read", channel: nil, at: .now)
            droppedCount = 0
        }
        text += line(level, message, channel: channel, at: .now)
        _ = Glibc.write(STDERR_FILENO, text, text.utf8.count)
    }

    /// One line, with its end.
    func line(_ level: Level, _ message: String, channel: String?, at time: WallTime) -> String {
        let (time, message) = (time.text, SafeText.line(message))
        let priority = isJournal ? Journal.prefix(of: level) : ""
        guard format == .json else {
            let text = (channel.map { "[\($0)] " } ?? "") + message + "\n"
            guard isJournal else { return "\(time) \(level.rawValue) \(text)" }
            // Without colours, journalctl does not show the priority.
            return priority + (level.rank >= Level.warning.rank ? "freshet: \(level.rawValue): " : "") + text
        }
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("time", time)
            writer.member("level", level.rawValue)
            if let channel { writer.member("channel", channel) }
            writer.member("message", message)
        }
        return priority + String(decoding: writer.bytes, as: UTF8.self) + "\n"
    }
}
