import CFFmpeg
package import FreshetCore
import Glibc
import Synchronization

/// A connection that takes bytes, over a protocol of FFmpeg's I/O layer (SRT, RTMP). Every call may wait.
package final class ProtocolOutput {
    private static let count = Atomic<Int>(0)

    private let ffmpeg: FFmpeg
    private var io: UnsafeMutablePointer<AVIOContext>?
    private let timeout: SilenceTimeout

    /// True while any thread opens, has or closes a connection.
    package static var isInUse: Bool { count.load(ordering: .acquiring) > 0 }

    /// Fails when this FFmpeg lacks the protocol of `url`.
    package static func checkProtocol(of url: String) throws(StageError) {
        guard try FFmpeg.load().calls.avio_find_protocol_name(url) != nil else {
            throw .failure("cannot send to \(url): this FFmpeg was built without the protocol")
        }
    }

    /// Looks up the host of `url` and connects to it, or waits for a caller. Connecting and writing fail after `duration`;
    /// zero: never. `onWait` is called when FFmpeg first waits for the peer: a listener's port is bound then.
    package init(url: String, trust: TLSTrust, timeout duration: Nanoseconds, onWait: @escaping () -> Void)
        throws(StageError)
    {
        if url.hasPrefix("rtmps:") { try trust.checkFile() }
        ffmpeg = try FFmpeg.load()
        timeout = SilenceTimeout(duration)
        ProtocolOutput.count.add(1, ordering: .releasing)
        timeout.onFirstPoll = onWait
        var callback = timeout.callback
        var options = OptionDictionary(ffmpeg, trust.settings)
        ffmpeg.forgetLog()
        let code = ffmpeg.calls.avio_open2(&io, url, AVIO_FLAG_WRITE, &callback, &options.pointer)
        if code < 0 { throw .failure(openFailure(code, isSRT: url.hasPrefix("srt:"))) }
    }

    deinit {
        timeout.restart()
        _ = ffmpeg.calls.avio_closep(&io)
        ProtocolOutput.count.subtract(1, ordering: .releasing)
    }

    /// Sends `bytes`.
    package func write(_ bytes: UnsafeRawBufferPointer) throws(StageError) {
        timeout.restart()
        ffmpeg.calls.avio_write(
            io, bytes.baseAddress?.assumingMemoryBound(to: UInt8.self), Int32(bytes.count))
        ffmpeg.calls.avio_flush(io)
        guard let code = io?.pointee.error, code < 0 else { return }
        // An RTMP server may have sent a reason. Other errors depend on when the break was noticed.
        let words = ffmpeg.explain(code)
        if timeout.hasExpired { throw .failure(ProtocolOutput.silence) }
        throw .failure(words.contains("Server error") ? words : ProtocolOutput.closed)
    }

    private static let silence = "the peer does not respond"
    private static let closed = "the connection was closed"

    /// Why the connection could not be opened. One cause always has the same words.
    private func openFailure(_ code: Int32, isSRT: Bool) -> String {
        if timeout.hasExpired || code == -ETIMEDOUT { return ProtocolOutput.silence }
        let words = timeout.explain(code, ffmpeg)
        if let lookup = words.firstRange(of: "Failed to resolve hostname ") {
            return "cannot look up \(words[lookup.upperBound...])"
        }
        // The rest repeats the URL. For SRT, FFmpeg gives the same code for every failed handshake.
        if let rest = words.firstRange(of: ": Connection to ") {
            return isSRT ? ProtocolOutput.silence : String(words[..<rest.lowerBound])
        }
        if [-EADDRINUSE, -EADDRNOTAVAIL, -EACCES].contains(code), isSRT {
            return "cannot bind the port: \(String(cString: strerror(-code)))"
        }
        return [Int32(CFFMPEG_EOF), -EPIPE, -ECONNRESET].contains(code) ? ProtocolOutput.closed : words
    }
}
