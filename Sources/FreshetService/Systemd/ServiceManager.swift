import FreshetCore
import FreshetNet
import Glibc

/// Tells systemd how the service is doing, by the protocol of sd_notify(3). Under anything else it does nothing.
struct ServiceManager: Sendable {
    /// After so long without ``keepAlive()``, systemd restarts the service; `nil` without `WatchdogSec`.
    let watchdogTimeout: Nanoseconds?
    private let socketName: String?

    /// Takes systemd's variables out of the environment, since they are not for hooks and filters. To be called before any
    /// thread is started.
    init() {
        func take(_ name: String) -> String? {
            defer { unsetenv(name) }
            return getenv(name).map { String(cString: $0) }
        }
        socketName = take("NOTIFY_SOCKET")
        let isOwn = take("WATCHDOG_PID").map { pid_t($0) == getpid() } ?? true
        let microseconds = take("WATCHDOG_USEC").flatMap { Int64($0) } ?? 0
        let isValid = (1..<Int64.max / 1000).contains(microseconds)
        watchdogTimeout = isOwn && isValid && socketName != nil ? .microseconds(microseconds) : nil
    }

    /// The service takes connections.
    func reportReady(_ status: String) { send("READY=1\n" + line(status)) }

    /// `systemctl status` shows the text.
    func report(_ status: String) { send(line(status)) }

    func reportStopping() { send("STOPPING=1\n" + line("stopping")) }

    func keepAlive() { send("WATCHDOG=1") }

    /// systemd drops a message of more than 4096 bytes.
    private func line(_ status: String) -> String {
        "STATUS=" + String(String.UnicodeScalarView(SafeText.line(status).unicodeScalars.prefix(1000)))
    }

    /// systemd notices a lost message by its own timeouts.
    private func send(_ text: String) {
        if let socketName { try? UnixSocket.send(text, to: socketName) }
    }
}
