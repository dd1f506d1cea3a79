import CFFmpeg
package import FreshetCore
import FreshetWire
import Glibc

/// Runs a ``Transcoder`` on a thread of its own, between the packets of a pipeline.
///
/// The thread starts with the first track that must be re-encoded. Until then packets pass untouched, and so does a
/// transport stream unless all of it is to be re-encoded or tracks are selected.
package final class TranscodeThread {
    private enum Worker {
        case frames(WorkerThread)
        case bytes(RemuxWorker)
    }

    /// Becomes readable when there is something to give.
    package let descriptor: Int32
    private let options: TranscodeOptions
    private let container: MediaContainer
    private let input = FrameQueue(capacity: 32)
    private let output: FrameQueue
    @exclusivity(unchecked) private var worker: Worker?
    private var ffmpeg: FFmpeg?
    private var packer: FramePacker?
    /// The tracks to take of a transport stream; `nil` for all.
    private let streams: String?
    private let demuxesStream: Bool
    @exclusivity(unchecked) private var hasCheckedRates = false

    /// A transcoder for the container called `formatName`; starts nothing.
    package init(_ options: TranscodeOptions, formatName: String, selecting streams: String? = nil)
        throws(StageError)
    {
        self.options = options
        self.streams = streams
        demuxesStream = options.mode == .all || streams != nil
        container = try MediaContainer(named: formatName)
        descriptor = cffmpeg_make_event()
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
        output = FrameQueue(capacity: 64, wakeup: descriptor)
    }

    deinit {
        input.close()
        output.close()
        // The thread must not signal a descriptor that is another's by then.
        if case .frames(let thread) = worker { thread.wait() }
        if case .bytes(let worker) = worker { worker.end() }
        close(descriptor)
    }

    /// Takes packets of `batch` as far as the thread has space, or passes them on to `passed`.
    package func take(
        _ batch: inout PacketBatch, passing passed: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !batch.isEmpty {
            // Once it is known that a stream passes, only a new format can change that.
            let mayNeedWorker = !hasCheckedRates || demuxesStream || batch[0].info.flags.contains(.isFormat)
            if worker == nil, mayNeedWorker { try startIfNeeded(for: batch[0], context: &context) }
            switch worker {
            case nil:
                guard !passed.isFull, let packet = batch.popFirst() else { return }
                passed.append(packet)
            case .frames:
                guard let ffmpeg, !input.isFull, var packet = batch.popFirst() else { return }
                if let event = FrameEvent.take(from: &packet, ffmpeg) { input.append(event) }
            case .bytes(let worker):
                guard var packet = batch.popFirst() else { return }
                if try !worker.write(&packet, waiting: 0) { return batch.prepend(packet) }
            }
        }
    }

    /// Puts what the thread has made into `batch`, as far as there is space; true when there may be more.
    package func give(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        if worker == nil { return false }
        while FramePacker.canPut(into: batch, context: context) {
            guard let event = output.next(waits: false) else {
                _ = try hasEnded()
                return false
            }
            packer?.put(event, into: &batch, context: &context)
        }
        return true
    }

    /// Ends the input; true when everything has been given. Else call again.
    package func finish(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool
    {
        input.close()
        if case .bytes(let worker) = worker { _ = try? worker.finish(waiting: 0) }
        let isOver = (try? hasEnded()) ?? true
        return try !give(into: &batch, context: &context) && isOver
    }

    /// Throws what has ended the thread; true when it has ended well.
    private func hasEnded() throws(StageError) -> Bool {
        switch worker {
        case nil: true
        case .frames(let thread): try thread.hasEnded(waiting: 0)
        case .bytes(let worker): try worker.hasEnded()
        }
    }

    private func startIfNeeded(for packet: borrowing Packet, context: inout StageContext) throws(StageError) {
        let format = packet.info.flags.contains(.isFormat) ? MediaFormat.attached(to: packet) : nil
        let isNeeded =
            format.map { !options.tracks(of: $0, for: container).isEmpty } ?? demuxesStream
        guard isNeeded, format != nil || packet.unsafeAttachment == nil else {
            if !hasCheckedRates, let notice = options.unusedRates(encoded: []) {
                context.report(.notice(notice))
            }
            hasCheckedRates = true
            return
        }
        let ffmpeg = try FFmpeg.load()
        (self.ffmpeg, packer) = (ffmpeg, FramePacker(ffmpeg))
        // Safe to send: only the thread touches the transcoder once it runs.
        nonisolated(unsafe) let transcoder = Transcoder(options, for: container, into: QueueWriter(output))
        transcoder.reportsSlowness = true
        guard format != nil else {
            worker = .bytes(
                try RemuxWorker(
                    ffmpeg, name: "the stream", isTransportStream: isTransportStream(packet.bytes),
                    streams: streams ?? "",
                    writer: transcoder, pipeByteCount: 256 << 10))
            return
        }
        worker = .frames(
            try WorkerThread { [input] () throws(StageError) in
                defer { input.close() }
                try transcoder.takeAll(of: QueueReader(input))
            })
    }
}
