import CFFmpeg
package import FreshetCore
import FreshetThreads
import FreshetWire
import Glibc

/// Runs a ``RenditionScaler`` on a thread of its own, at a lower priority. It takes every packet at once.
///
/// The packets that it gives have the height of their rendition as ``PacketInfo/ssrc``.
package final class ScaleThread {
    /// What the two threads share. Safe to share: it is accessed with the condition locked.
    private final class Exchange: @unchecked Sendable {
        let condition = Condition()
        var input: [(bytes: [UInt8], time: Instant, isBackup: Bool)] = []
        var inputByteCount = 0
        var now = Instant.zero
        var isClosed = false
        var output: [(height: Int, bytes: ArraySlice<UInt8>)] = []
        var notices: [String] = []
        var skippedCount = 0

        var hasWork: Bool { !input.isEmpty || isClosed }
    }

    /// What waits beyond this is dropped. Leaving frames out keeps the queue far shorter.
    private static let inputByteLimit = 64 << 20
    private static let niceness: Int32 = 5

    /// Becomes readable when there is something to give.
    package let descriptor: Int32
    private let exchange = Exchange()
    private var thread: WorkerThread?

    /// Starts a thread for `plans`.
    package init(_ plans: [RenditionPlan]) throws(StageError) {
        let ffmpeg = try FFmpeg.load()
        // Later it would put the first frames behind.
        try FilterGraph.load()
        descriptor = cffmpeg_make_event()
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
        thread = try WorkerThread { [exchange, descriptor] in
            // On Linux this is for the calling thread, and for the encoders' threads that it starts.
            _ = nice(ScaleThread.niceness)
            let scaler = RenditionScaler(plans, ffmpeg)
            do throws(StageError) { try ScaleThread.run(scaler, exchange, wakeup: descriptor) } catch {
                scaler.notices.append("cannot make renditions: \(error.message)")
            }
            ScaleThread.publish(scaler, to: exchange, wakeup: descriptor)
            exchange.condition.withLock { (exchange.isClosed, exchange.input) = (true, []) }
        }
    }

    deinit {
        exchange.condition.withLock { exchange.input = [] }
        endInput()
        thread?.wait()
        close(descriptor)
    }

    private static func run(_ scaler: RenditionScaler, _ exchange: Exchange, wakeup: Int32) throws(StageError)
    {
        var framer = TSFramer()
        while true {
            let hasWork = exchange.condition.withLock {
                exchange.condition.wait(timeout: RenditionScaler.videoTimeout) { exchange.hasWork }
            }
            // Otherwise the end of this input would come with the next one, which may have another audience.
            if !hasWork {
                try scaler.flush()
                publish(scaler, to: exchange, wakeup: wakeup)
            }
            let next: (bytes: [UInt8], arrival: Instant, lag: Nanoseconds)? = exchange.condition.withLock {
                exchange.condition.wait { exchange.hasWork }
                guard !exchange.input.isEmpty else { return nil }
                let (bytes, time, isBackup) = exchange.input.removeFirst()
                exchange.inputByteCount -= bytes.count
                scaler.isOnBackup = isBackup
                return (bytes, time, exchange.now - time)
            }
            guard let (bytes, arrival, lag) = next else { return try scaler.finish() }
            try scaler.note(arrival: arrival, lag: lag)
            try framer.forEachPacket(in: bytes.span.bytes, scaler.take)
            publish(scaler, to: exchange, wakeup: wakeup)
        }
    }

    private static func publish(_ scaler: RenditionScaler, to exchange: Exchange, wakeup: Int32) {
        // Tables without a clock would make the packetizer guess one.
        let made = scaler.encoders.filter { $0.muxer.hasBegun && !$0.muxer.output.isEmpty }
        if made.isEmpty, scaler.notices.isEmpty { return }
        exchange.condition.withLock {
            exchange.output += made.map { ($0.plan.rendition.height ?? 0, $0.muxer.output[...]) }
            exchange.notices += scaler.notices
            exchange.skippedCount = scaler.skippedCount
        }
        for encoder in made { encoder.muxer.output = [] }
        scaler.notices = []
        var one: UInt64 = 1
        _ = write(wakeup, &one, 8)
    }

    private func endInput() {
        exchange.condition.withLock {
            exchange.isClosed = true
            exchange.condition.broadcast()
        }
    }

    /// Takes all of `batch`.
    package func take(_ batch: inout PacketBatch, context: inout StageContext) {
        var bytes: [UInt8] = []
        let count = batch.count
        while let packet = batch.popFirst() { bytes += packet.unsafeBytes }
        if bytes.isEmpty { return }
        let (exchange, now) = (exchange, context.now)
        let isTaken = exchange.condition.withLock {
            guard exchange.inputByteCount < ScaleThread.inputByteLimit else { return false }
            if exchange.isClosed { return true }
            exchange.input.append((bytes, now, context.shared.isOnBackup))
            (exchange.inputByteCount, exchange.now) = (exchange.inputByteCount + bytes.count, now)
            exchange.condition.broadcast()
            return true
        }
        if !isTaken { context.counters.add(.queueDrops, count) }
    }

    /// Puts what has been made into `batch`, as far as there is space; true when there is more.
    package func give(into batch: inout PacketBatch, context: inout StageContext) -> Bool {
        exchange.condition.lock()
        defer { exchange.condition.unlock() }
        for notice in exchange.notices { context.report(.notice(notice)) }
        (exchange.notices, context.counters[.skippedFrames]) = ([], exchange.skippedCount)
        while let (height, bytes) = exchange.output.first {
            guard !batch.isFull, var packet = context.allocate() else { return true }
            let part = bytes.prefix(7 * TSPacket.byteCount)
            packet.append(part.span.bytes)
            (packet.info.arrival, packet.info.ssrc, packet.info.flags.delivery) = (
                context.now, UInt32(height), .realTime
            )
            packet.info.isRemuxed = true
            batch.append(packet)
            exchange.output[0].bytes = bytes.dropFirst(part.count)
            if part.count == bytes.count { exchange.output.removeFirst() }
        }
        return false
    }

    /// Ends the input; true when everything has been given. Else call again.
    package func finish(into batch: inout PacketBatch, context: inout StageContext) -> Bool {
        endInput()
        let isOver = (try? thread?.hasEnded(waiting: 0)) ?? true
        return !give(into: &batch, context: &context) && isOver
    }
}
