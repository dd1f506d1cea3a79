import CFFmpeg
import FreshetCore

/// Demuxes a pipeline's bytes on a thread of its own, because libavformat pulls what the pipeline pushes, and hands the
/// coded frames to a writer there.
final class RemuxWorker {
    let pipe: BytePipe
    private var thread: WorkerThread?

    /// Starts a worker for `writer`. `name` is what messages call the input; `isTransportStream` saves guessing. Up to
    /// `pipeByteCount` bytes wait for the worker: by default half a second of a slow disk at 60 Mbit/s. With `board`, the
    /// writer has segments: an input that ends before it can be opened is reported there, and is no failure, and the writer
    /// is finished whenever a transport stream brings no more frames. Unless it `interleaves`, a transport stream's frames
    /// are passed on as they come.
    init(
        _ ffmpeg: FFmpeg, name: String, isTransportStream: Bool, streams: String, writer: FrameWriter,
        pipeByteCount: Int = 4 << 20, interleaves: Bool = true, board: NoticeBoard? = nil
    ) throws(StageError) {
        let pipe = BytePipe(capacity: pipeByteCount)
        self.pipe = pipe
        // Safe to send: only the thread touches the writer once it runs.
        nonisolated(unsafe) let writer = writer
        thread = try WorkerThread { () throws(StageError) in
            defer { pipe.abandon() }
            var options = Demuxer.Options(url: name)
            options.selection = StreamSelection(streams)
            options.isLocal = true
            options.analyzeMicroseconds = 5_000_000
            let reader: FrameReader
            do throws(StageError) {
                reader =
                    isTransportStream
                    ? try TransportStreamDemuxer.open(ffmpeg, options, bytes: pipe, interleaves: interleaves)
                    : try Demuxer(ffmpeg, options, bytes: pipe)
            } catch {
                guard let board, pipe.hasNoWriter else { throw error }
                return board.post(["\(error.message); that part is not recorded"])
            }
            if board != nil { (reader as? TransportStreamDemuxer)?.onStall = writer.finish }
            try writer.takeAll(of: reader)
        }
    }

    deinit {
        pipe.abandon()
        pipe.close()
    }

    /// Throws what ended the worker, when something did; true when it has ended well.
    func hasEnded() throws(StageError) -> Bool { try thread?.hasEnded(waiting: 0) ?? true }

    /// Ends the worker, its work done or not, and waits for that.
    func end() {
        pipe.abandon()
        pipe.close()
        thread?.wait()
    }

    /// Hands over as much of `packet` as there is space for after `milliseconds`; takes that off it. True when all went.
    func write(_ packet: inout Packet, waiting milliseconds: Int) throws(StageError) -> Bool {
        _ = try thread?.hasEnded(waiting: 0)
        let count = pipe.write(packet.unsafeBytes, waiting: milliseconds)
        packet.removeFirst(count)
        return packet.byteCount == 0
    }

    /// Ends the input and waits up to `milliseconds` for the worker to complete what it writes; true when it
    /// has. An input that `isCutShort` ends in the middle of its frames.
    func finish(waiting milliseconds: Int, isCutShort: Bool = false) throws(StageError) -> Bool {
        pipe.close(isCutShort: isCutShort)
        return try thread?.hasEnded(waiting: milliseconds) ?? true
    }
}
