import CFFmpeg
public import FreshetCore
import Glibc

/// Writes a stream's bytes to a file or to standard output, as they come.
public final class ByteSink {
    private let file: FileOutput
    private let writer = GatheredWriter()
    private let gathers: Bool
    private var notice: String?

    /// Writes to the reserved file; gathers small pieces for up to a quarter of a second.
    package init(_ reservation: OutputReservation) throws(StageError) {
        file = try FileOutput(reservation)
        gathers = true
        notice = reservation.notice
    }

    /// Writes to standard output; each hand-over at once, as one piece.
    public init(standardOutput: Void) throws(StageError) {
        // A reader that goes away is an error to tell, not a signal to die of.
        signal(SIGPIPE, SIG_IGN)
        file = try FileOutput(standardOutput: ())
        gathers = false
    }

    /// Writes all packets of `input`.
    public func take(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        while let packet = input.popFirst() {
            try writer.append(packet.unsafeBytes, to: file, now: context.now)
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
        if !gathers { try writer.flush(to: file) }
        report(context: &context)
    }

    /// When ``flush(context:)`` is due; `nil` when nothing waits.
    public var nextDeadline: Instant? { writer.deadline }

    /// Hands what waits to the system.
    public func flush(context: inout StageContext) throws(StageError) {
        defer { report(context: &context) }
        try writer.flush(to: file)
    }

    private func report(context: inout StageContext) {
        if let line = notice.take() { context.report(.notice(line)) }
    }
}
