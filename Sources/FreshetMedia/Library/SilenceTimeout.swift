import CFFmpeg
import FreshetCore
import FreshetWire
import Glibc

/// Ends a wait for a source that has been silent for too long. A call that takes long while data comes, such as
/// probing, is not ended.
final class SilenceTimeout {
    /// An opened input whose packets and bytes count as data. Must be cleared before that input is closed.
    var watched: UnsafeMutablePointer<AVFormatContext>?
    /// Nanoseconds of silence that are no fault: a segmented stream sends nothing while its last segment plays.
    var graceInterval: Int64 = 0
    /// True once FFmpeg was told to give up. It stays so.
    private(set) var hasExpired = false
    /// Called once, when FFmpeg first asks whether to give up.
    var onFirstPoll: (() -> Void)?
    /// The log of the SRT connection that this thread is opening.
    private let srtLog = SRTLog.ofThisThread.last
    private var timeout: Nanoseconds
    private var deadline: Int64 = 0
    private var seenByteCount: Int64 = 0
    private let patience: ConnectionPatience?
    /// The server that FFmpeg has connected to by TCP, until keepalive is turned on.
    private var server: cffmpeg_peer?
    /// True when the protocol itself notices that its peer is gone.
    private var noticesDeath = false

    /// A timeout after `timeout` of silence; zero is never. `patience` replaces it.
    init(_ timeout: Nanoseconds, patience: ConnectionPatience? = nil) {
        self.timeout = patience.map { $0.awaitsCaller ? .zero : ConnectionPatience.timeout } ?? timeout
        self.patience = patience
        if patience != nil { _ = cffmpeg_take_peer() }
        restart()
    }

    /// This thread has opened `url`.
    func noteConnection(to url: String) {
        guard let patience else { return }
        noticesDeath = url.hasPrefix("srt:")
        if noticesDeath, patience.awaitsCaller { return }
        timeout = ConnectionPatience.timeout
        server = cffmpeg_take_peer()
        restart()
    }

    /// Data has come, or a wait begins.
    func restart() {
        if timeout.count > 0 { deadline = SilenceTimeout.now() + timeout.count + graceInterval }
    }

    /// How many of `milliseconds` (-1: no limit) a call may still wait.
    func milliseconds(upTo milliseconds: Int32) -> Int32 {
        guard timeout.count > 0 else { return milliseconds }
        let left = Int32(clamping: max(0, deadline - SilenceTimeout.now() + 999_999) / 1_000_000)
        return milliseconds < 0 ? left : min(left, milliseconds)
    }

    /// True when the time is over.
    var isOver: Bool { milliseconds(upTo: 1) == 0 }

    /// The monotonic clock, in nanoseconds.
    static func now() -> Int64 {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        return Int64(now.tv_sec) * 1_000_000_000 + Int64(now.tv_nsec)
    }

    /// What FFmpeg polls while it waits. Valid as long as this object lives.
    var callback: AVIOInterruptCB {
        AVIOInterruptCB(
            callback: { opaque in
                guard let opaque else { return 0 }
                return Unmanaged<SilenceTimeout>.fromOpaque(opaque).takeUnretainedValue().mustEnd() ? 1 : 0
            }, opaque: Unmanaged.passUnretained(self).toOpaque())
    }

    /// True when a wait is to be given up.
    func mustEnd() -> Bool {
        onFirstPoll.take()?()
        if MediaInterrupt.isRequested || hasExpired || srtLog?.endsWait == true { return true }
        if timeout.count == 0 { return false }
        if takeProgress() { restart() }
        hasExpired = patience?.isVideoAlone == true ? hasStoodStillForTooLong() : isOver
        return hasExpired
    }

    private func hasStoodStillForTooLong() -> Bool {
        let silence = Nanoseconds(SilenceTimeout.now() - deadline) + timeout
        if silence >= ConnectionPatience.probeDelay, var server = server.take() {
            let seconds = (timeout - ConnectionPatience.probeDelay).count / 1_000_000_000
            noticesDeath = noticesDeath || cffmpeg_keep_alive(&server, Int32(seconds))
        }
        guard noticesDeath else { return isOver }
        guard silence >= StillPause.liveTimeout else { return false }
        timeout = StillPause.liveTimeout
        return true
    }

    /// True when the watched input has read a packet or bytes since the last call.
    private func takeProgress() -> Bool {
        guard let context = watched?.pointee else { return false }
        let byteCount = context.pb?.pointee.bytes_read ?? 0
        var hasProgress = byteCount != seenByteCount
        seenByteCount = byteCount
        for index in 0..<Int(context.nb_streams) {
            guard let stream = context.streams[index],
                stream.pointee.event_flags & AVSTREAM_EVENT_FLAG_NEW_PACKETS != 0
            else { continue }
            stream.pointee.event_flags &= ~AVSTREAM_EVENT_FLAG_NEW_PACKETS
            hasProgress = true
        }
        return hasProgress
    }

    /// The timeout, in words.
    var silence: String { "nothing came for \(timeout.count / 1_000_000) ms" }

    /// Why a call failed, in words.
    func explain(_ code: Int32, _ ffmpeg: FFmpeg) -> String {
        if hasExpired { return silence }
        if let refusal = srtLog?.refusal { return refusal }
        let words = ffmpeg.explain(code)
        guard words.lowercased().contains("certificate") else { return words }
        return TLSTrust.untrusted
            + "; name its authority with --ca-file FILE, or skip the check with --insecure"
    }
}
