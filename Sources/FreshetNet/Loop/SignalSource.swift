import CLinux

/// The signals that ask the program to end or to report, as a descriptor to watch (signalfd) instead of a handler.
///
/// Make it on the main thread before any other thread: the signals are blocked for that thread and those it
/// makes.
public struct SignalSource: ~Copyable {
    /// What a signal asks for.
    public enum Request: Sendable, Equatable {
        /// SIGINT: Ctrl-C.
        case interrupt
        /// SIGTERM: a polite kill; or SIGHUP: the terminal is gone.
        case terminate
        /// SIGUSR1: say how things are, and go on.
        case report
    }

    private let descriptor: Descriptor
    private static let interruptNumber: Int32 = 2
    private static let terminateNumber: Int32 = 15
    private static let hangUpNumber: Int32 = 1
    private static let reportNumber: Int32 = 10

    /// Takes SIGINT and SIGTERM, SIGHUP unless that is ignored (nohup), and SIGUSR1 too when `takesReports`.
    public init(takesReports: Bool = false) throws(SystemCallError) {
        let signals =
            [SignalSource.interruptNumber, SignalSource.terminateNumber, SignalSource.hangUpNumber]
            + (takesReports ? [SignalSource.reportNumber] : [])
        descriptor = Descriptor(
            taking: try check("cannot watch signals") { clinux_signalfd(signals, Int32(signals.count)) })
    }

    /// The number of the next signal that waits, for a program that tells SIGHUP from SIGTERM; `nil` when there is none.
    package func nextNumber() -> Int32? {
        let number = systemCall { clinux_signalfd_read(descriptor.number) }
        return number > 0 ? number : nil
    }

    /// The descriptor to watch for reading.
    public var number: Int32 { descriptor.number }

    /// The next request that waits; `nil` when there is none.
    public func next() -> Request? {
        switch nextNumber() ?? 0 {
        case SignalSource.interruptNumber: .interrupt
        case SignalSource.terminateNumber, SignalSource.hangUpNumber: .terminate
        case SignalSource.reportNumber: .report
        default: nil
        }
    }
}
