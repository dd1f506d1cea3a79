import FreshetCore

/// One file of a ``FrameRecording``, while it is being written. Times are microseconds of the recording's timeline.
final class MuxedFile {
    let file: QueuedFile
    let muxer: MediaMuxer
    /// The decoding time that this file starts at.
    var start: Int64
    /// Where the last frame ends.
    var end: Int64
    /// When an earlier cut than the segment's length was requested.
    var cutRequest: Int64?
    /// Where a still screen has ended, during which the cut became due.
    var stillEnd: Int64?
    /// It is nearly as large as a file may be.
    var isFull = false
    /// The size of the frames that the muxer was given.
    var frameByteCount: Int64 = 0

    /// Its size, with what the muxer still holds.
    var byteCount: Int64 { max(file.byteCount, frameByteCount) }

    /// Begins a container for `format` in `file`.
    init(
        _ ffmpeg: FFmpeg, _ format: MediaFormat, in file: QueuedFile, _ options: MediaMuxer.Options,
        start: Int64
    ) throws(StageError) {
        self.file = file
        muxer = try MediaMuxer(ffmpeg, format, into: file, options)
        self.start = start
        end = start
    }
}
