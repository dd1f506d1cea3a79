import CFFmpeg
package import FreshetCore

/// A connection that takes bytes, over a protocol of FFmpeg's I/O layer (SRT, RTMP). Every call may wait.
package final class ProtocolOutput {
    private let ffmpeg: FFmpeg
    private var io: UnsafeMutablePointer<AVIOContext>?
    private let timeout: SilenceTimeout

    /// Fails when this FFmpeg lacks the protocol of `url`.
    package static func checkProtocol(of url: String) throws(StageError) {
        guard try FFmpeg.load().calls.avio_find_protocol_name(url) != nil else {
            throw .failure("cannot send to \(url): this FFmpeg was built without the protocol")
        }
    }

    /// Connects to `url`, or waits for a caller. Connecting and writing fail after `span`; zero: never.
    package init(url: String, timeout span: Nanoseconds) throws(StageError) {
        ffmpeg = try FFmpeg.load()
        timeout = SilenceTimeout(span)
        var callback = timeout.callback
        var options = OptionDictionary(ffmpeg, [("tls_verify", "1")])
        ffmpeg.forgetLog()
        let code = ffmpeg.calls.avio_open2(&io, url, AVIO_FLAG_WRITE, &callback, &options.pointer)
        if code < 0 { throw failure(code) }
    }

    deinit {
        timeout.restart()
        _ = ffmpeg.calls.avio_closep(&io)
    }

    /// Sends `bytes`.
    package func write(_ bytes: UnsafeRawBufferPointer) throws(StageError) {
        timeout.restart()
        ffmpeg.calls.avio_write(
            io, bytes.baseAddress?.assumingMemoryBound(to: UInt8.self), Int32(bytes.count))
        ffmpeg.calls.avio_flush(io)
        if let code = io?.pointee.error, code < 0 { throw failure(code) }
    }

    private func failure(_ code: Int32) -> StageError {
        .failure(timeout.hasExpired ? "the peer does not respond" : ffmpeg.explain(code))
    }
}
