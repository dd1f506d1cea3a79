import Glibc

/// systemd's journal, which adds the time to each line, and reads its priority from a prefix.
package enum Journal {
    /// The prefix of an error, as in sd-daemon(3).
    package static let errorPrefix = prefix(of: .error)

    /// True when standard error goes there. A child process inherits the variable, but perhaps not the descriptor.
    package static var isStandardError: Bool {
        var status = stat()
        guard let stream = getenv("JOURNAL_STREAM"), fstat(STDERR_FILENO, &status) == 0 else { return false }
        return String(cString: stream) == "\(status.st_dev):\(status.st_ino)"
    }

    static func prefix(of level: ServiceLog.Level) -> String {
        switch level {
        case .debug: "<7>"
        case .info: "<6>"
        case .warning: "<4>"
        case .error: "<3>"
        }
    }
}
