import CFFmpeg
public import FreshetCore
import FreshetWire
import Glibc

/// Turns a stream into the bytes of another container, without re-encoding: a transport stream (or any bytes that FFmpeg
/// can take apart) on a thread of its own, samples at once.
public final class Remuxer {
    private enum Mode {
        case undecided
        case samples
        case worker(RemuxWorker)
    }

    /// Bytes that may wait for the downstream stages; past it the worker waits.
    private static let outputByteCount = 4 << 20
    private let options: SampleMuxer.Options
    private let muxer: SampleMuxer
    private let output: BytePipe
    private let board = NoticeBoard()
    private let wakeup: Int32
    private var mode = Mode.undecided
    private var isFinished = false

    /// A remuxer to `options.formatName`, of the streams chosen by `streams`.
    public init(_ options: SampleMuxer.Options, streams: String) throws(StageError) {
        var options = options
        options.streams = streams
        self.options = options
        muxer = try SampleMuxer(options)
        wakeup = cffmpeg_make_event()
        guard wakeup >= 0 else { throw .failure("cannot make an event descriptor: \(FileBytes.errorText())") }
        output = BytePipe(capacity: Remuxer.outputByteCount, wakeup: wakeup)
    }

    deinit {
        output.abandon()
        // The worker must not signal a descriptor that may be another's by then.
        if case .worker(let worker) = mode { worker.end() }
        close(wakeup)
    }

    /// Becomes readable when there is something to give.
    public var descriptor: Int32 { wakeup }

    /// Takes packets of `input`; leaves what it has no space for.
    public func take(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        while var packet = input.popFirst() {
            if case .undecided = mode { try decide(packet) }
            switch mode {
            case .undecided: break
            case .samples:
                if !muxer.unread.isEmpty {
                    input.prepend(packet)
                    return
                }
                try muxer.take(packet)
                board.post(muxer.notices)
                muxer.notices.removeAll()
                return
            case .worker(let worker):
                if try !worker.write(&packet, waiting: 0) {
                    input.prepend(packet)
                    return
                }
            }
        }
    }

    /// Puts bytes in `batch` as far as there is space; true when there may be more.
    public func give(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        for notice in board.take().notices { context.report(.notice(notice)) }
        while !batch.isFull, var packet = context.allocate() {
            let space = UnsafeMutableRawBufferPointer(rebasing: packet.unsafeWritableBytes.prefix(1316))
            var count = 0
            if case .samples = mode {
                count = min(space.count, muxer.unread.count)
                space.copyMemory(from: UnsafeRawBufferPointer(rebasing: muxer.unread.prefix(count)))
                muxer.removeFirst(count)
            } else {
                count = output.readAvailable(into: space)
            }
            if count == 0 {
                if case .worker(let worker) = mode { _ = try worker.hasEnded() }
                return false
            }
            packet.setByteCount(count)
            packet.info.arrival = context.now
            batch.append(packet)
        }
        return true
    }

    /// Ends the container; true when all its bytes were given. Call again after space was made, or after 20 ms.
    public func finish(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool
    {
        switch mode {
        case .undecided: return true
        case .samples:
            if !isFinished {
                isFinished = true
                try muxer.finish()
            }
            return try !give(into: &batch, context: &context)
        case .worker(let worker):
            let hasEnded = try worker.finish(waiting: 0)
            return try !give(into: &batch, context: &context) && hasEnded
        }
    }

    private func decide(_ first: borrowing Packet) throws(StageError) {
        if first.unsafeAttachment != nil {
            mode = .samples
            return
        }
        mode = .worker(
            try RemuxWorker(
                FFmpeg.load(), name: "the stream", isTransportStream: isTransportStream(first.bytes),
                streams: options.streams, writer: PipeWriter(options, output, board)))
    }
}

/// The writer of a remuxer: frames to a container in a pipe.
private final class PipeWriter: FrameWriter {
    private let pipe: PipeOutput
    private let board: NoticeBoard
    private let muxer: SampleMuxer

    init(_ options: SampleMuxer.Options, _ output: BytePipe, _ board: NoticeBoard) throws(StageError) {
        self.board = board
        pipe = PipeOutput(output)
        muxer = try SampleMuxer(options, sink: pipe)
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        try muxer.take(event)
        muxer.flush()
        if !muxer.notices.isEmpty { board.post(muxer.notices) }
        muxer.notices.removeAll()
        return !pipe.isAbandoned
    }

    override func finish() throws(StageError) {
        try muxer.finish()
        pipe.close()
    }
}

/// A muxer's bytes into a pipe; waits while it is full.
private final class PipeOutput: MuxedBytes {
    private let pipe: BytePipe

    init(_ pipe: BytePipe) { self.pipe = pipe }

    var isAbandoned: Bool { pipe.hasNoReader }

    func close() { pipe.close() }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = pipe.write(UnsafeRawBufferPointer(rebasing: rest), waiting: 100)
            rest = rest.dropFirst(count)
        }
        return 0
    }
}
