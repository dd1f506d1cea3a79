import CFFmpeg
import FreshetCore
import Glibc

/// A server's bytes, over any protocol of FFmpeg's I/O layer (http, srt, tcp, …).
final class ProtocolBytes: MediaBytes {
    private let ffmpeg: FFmpeg
    private let url: String
    private var io: UnsafeMutablePointer<AVIOContext>?
    private let timeout: SilenceTimeout
    /// True until the last chunk of a chunked HTTP response has come.
    private var awaitsChunks: Bool
    /// The names of the options that the protocol has taken.
    private(set) var usedOptions: Set<String> = []

    /// Connects to `url`.
    convenience init(
        _ ffmpeg: FFmpeg, url: String, options: NamedValues, timeout duration: Nanoseconds,
        patience: ConnectionPatience? = nil
    ) throws(StageError) {
        let timeout = SilenceTimeout(duration, patience: patience)
        var callback = timeout.callback
        // A web server closes a connection that is read at playback speed; FFmpeg then requests the rest. It does so
        // only where the length is known: a stream without one would restart.
        let lead = url.hasPrefix("http") ? [(name: "reconnect", value: "1")] : []
        var dictionary = OptionDictionary(ffmpeg, lead + options)
        var io: UnsafeMutablePointer<AVIOContext>?
        ffmpeg.forgetLog()
        let code = ffmpeg.calls.avio_open2(&io, url, AVIO_FLAG_READ, &callback, &dictionary.pointer)
        guard code >= 0, let io else {
            throw .failure("cannot open \(url): \(timeout.explain(code, ffmpeg))")
        }
        timeout.noteConnection(to: url)
        _ = cffmpeg_take_chunk_state()
        self.init(ffmpeg, owning: io, url: url, timeout: timeout)
        usedOptions = dictionary.taken(of: options)
    }

    /// Takes over `io`, which was opened with the callback of `timeout`, and is the last that this thread has read.
    init(_ ffmpeg: FFmpeg, owning io: UnsafeMutablePointer<AVIOContext>, url: String, timeout: SilenceTimeout)
    {
        self.ffmpeg = ffmpeg
        self.io = io
        self.url = url
        self.timeout = timeout
        awaitsChunks = cffmpeg_take_chunk_state() == CFFMPEG_MORE_CHUNKS
    }

    deinit { _ = ffmpeg.calls.avio_closep(&io) }

    /// The URL that has answered, after HTTP redirects.
    var finalURL: String {
        let location = ffmpeg.option("location", of: io) ?? url
        // A server must not make its list pass for a local one.
        return location.hasPrefix("http://") || location.hasPrefix("https://") ? location : url
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        timeout.restart()
        _ = cffmpeg_take_chunk_state()
        let count = ffmpeg.calls.avio_read_partial(
            io, buffer.baseAddress?.assumingMemoryBound(to: UInt8.self), Int32(clamping: buffer.count))
        if case let state = cffmpeg_take_chunk_state(), state != 0 {
            awaitsChunks = state == CFFMPEG_MORE_CHUNKS
        }
        if count >= 0 { return Int(count) }
        if MediaInterrupt.isRequested { return 0 }
        if !timeout.hasExpired, ProtocolBytes.isNormalEnd(count, of: url, hasLength: byteCount != nil) {
            if awaitsChunks { throw .failure("\(url) broke off: the response lacks its last chunk") }
            return 0
        }
        throw .failure("\(url) broke off: \(timeout.explain(count, ffmpeg))")
    }

    /// True when the error `code` is how the protocol of `url` ends. FFmpeg reports an I/O error when an SRT or RTMP
    /// peer closes, and at the end of an HTTP response without a length.
    static func isNormalEnd(_ code: Int32, of url: String, hasLength: Bool) -> Bool {
        if code == Int32(CFFMPEG_EOF) { return true }
        guard code == Int32(CFFMPEG_IO_ERROR) else { return false }
        return url.hasPrefix("srt:") || url.hasPrefix("rtmp") || url.hasPrefix("http") && !hasLength
    }

    override func seek(to position: Int64) -> Bool {
        timeout.restart()
        return ffmpeg.calls.avio_seek(io, position, SEEK_SET) == position
    }

    override var byteCount: Int64? {
        let count = ffmpeg.calls.avio_size(io)
        return count > 0 ? count : nil
    }
    override var canSeek: Bool { (io?.pointee.seekable ?? 0) & AVIO_SEEKABLE_NORMAL != 0 }
}
