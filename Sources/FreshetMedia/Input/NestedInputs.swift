import CFFmpeg
import FreshetCore
import FreshetWire
import Glibc

/// Opens what a demuxer opens by itself, such as HLS playlists, keys and segments.
///
/// libavformat does not pass the TLS options on to these, nor the headers for a local playlist, so they are added here.
/// A request of HLS that fails is repeated, and its MPEG-TS segments are read through ``StablePIDs``.
///
/// For a channel of the API, local files are checked here. FFmpeg's file protocol is on the context's blacklist at all
/// other times, so a demuxer that bypasses the callback opens no file.
final class NestedInputs {
    private typealias IO = UnsafeMutablePointer<AVIOContext>
    private typealias Context = UnsafeMutablePointer<AVFormatContext>

    /// Options for the HLS demuxer. It reuses a connection only if it has opened that itself.
    static var settings: NamedValues { [("http_persistent", "0"), ("http_multiple", "0")] }

    /// The same, unless the user says otherwise. Since FFmpeg 6.1, it would end after a few missing segments.
    static var defaults: NamedValues { [("max_reload", "1000")] }

    /// The milliseconds before each repetition of a request. While the server keeps failing, there is only the first.
    private static let waits: [Int64] = [250, 500, 1000, 2000]

    /// Why the last request has failed for good.
    private(set) var lastFailure: String?
    /// True once a playlist has broken off.
    private(set) var hasCutPlaylist = false
    /// True once a playlist counts its segments from the beginning again. Nothing more is opened then.
    private(set) var hasRestarted = false
    /// Why a file was refused. The HLS demuxer would skip it and go on.
    private(set) var refusal: StageError?
    private let ffmpeg: FFmpeg
    private let rule: FileRule
    private let connection: NamedValues
    private let timeout: SilenceTimeout
    /// A request has failed when its server is silent for so long; zero is never.
    private let requestTimeout: Nanoseconds
    /// The demuxer takes the server's cookies only from a response that it reads itself.
    private var cookies: NamedValues = []
    /// A copy of the context as it was made, for its own callbacks.
    private let original: AVFormatContext
    private var segments: [IO: InputBridge] = [:]
    /// By playlist, which is known by where it keeps its open segment.
    private var tables: [UnsafeMutablePointer<IO?>: StablePIDs.Tables] = [:]

    /// Takes over the opening of inputs for `context`, which must not outlive this object.
    init(
        _ ffmpeg: FFmpeg, of context: UnsafeMutablePointer<AVFormatContext>, connection: NamedValues,
        rule: FileRule, timeout: SilenceTimeout, requestTimeout: Nanoseconds
    ) {
        self.ffmpeg = ffmpeg
        self.connection = connection
        self.rule = rule
        self.timeout = timeout
        self.requestTimeout = requestTimeout
        original = context.pointee
        if rule.isConfined {
            _ = ffmpeg.calls.av_opt_set(context, "protocol_blacklist", "file,pipe,fd,unix", 0)
        }
        context.pointee.opaque = Unmanaged.passUnretained(self).toOpaque()
        context.pointee.io_open = { context, io, url, flags, options in
            NestedInputs.of(context).open(context, io, url, flags, options)
        }
        context.pointee.io_close2 = { context, io in NestedInputs.of(context).close(context, io) }
    }

    /// True when several playlists are being read, as for audio that has its own.
    var hasSeveralPlaylists: Bool { segments.count > 1 }

    /// True once a segment was MPEG-TS.
    var hasTransportStreams: Bool { !tables.isEmpty }

    /// True when the response in `io` has ended before its stated length.
    func isCutShort(_ io: UnsafeMutablePointer<AVIOContext>?) -> Bool {
        guard let io, io.pointee.error < 0 else { return false }
        return ffmpeg.calls.avio_size(io) > io.pointee.pos
    }

    private static func of(_ context: Context?) -> NestedInputs {
        guard let opaque = context?.pointee.opaque else {
            preconditionFailure("a context without its object")
        }
        return Unmanaged<NestedInputs>.fromOpaque(opaque).takeUnretainedValue()
    }

    private func open(
        _ context: Context?, _ result: UnsafeMutablePointer<IO?>?, _ url: UnsafePointer<CChar>?,
        _ flags: Int32,
        _ options: UnsafeMutablePointer<OpaquePointer?>?
    ) -> Int32 {
        let blacklist = context?.pointee.protocol_blacklist
        defer { context?.pointee.protocol_blacklist = blacklist }
        if rule.isConfined, let url {
            do throws(StageError) {
                if let file = connection.value("ca_file") { try rule.check(file, for: .input) }
                if let path = localPath(of: String(cString: url)) {
                    try rule.check(path, for: .input)
                    context?.pointee.protocol_blacklist = nil
                }
            } catch { refusal = refusal ?? error }
            if refusal != nil { return Int32(CFFMPEG_EXIT) }
        }
        var own = OptionDictionary(ffmpeg)
        guard let result, let url, let format = context?.pointee.iformat,
            strcmp(format.pointee.name, "hls") == 0
        else {
            return withUnsafeMutablePointer(to: &own.pointer) { own in
                for (name, value) in connection {
                    _ = ffmpeg.calls.av_dict_set(options ?? own, name, value, 0)
                }
                return original.io_open(context, result, url, flags, options ?? own)
            }
        }
        return openForHLS(String(cString: url), options: options?.pointee, of: context, into: result)
    }

    private func openForHLS(
        _ location: String, options: OpaquePointer?, of context: Context?,
        into result: UnsafeMutablePointer<IO?>
    ) -> Int32 {
        // The demuxer would wait until the numbers are as high as before.
        if cffmpeg_take_segment_faults(CFFMPEG_PLAYLIST_RESTARTED) != 0 { hasRestarted = true }
        if hasRestarted {
            lastFailure = "its playlist has started again"
            return Int32(CFFMPEG_IO_ERROR)
        }
        let isRemote = Self.isRemote(location)
        let given = ffmpeg.entries(options)
        let settings =
            (isRemote ? [("rw_timeout", "\(requestTimeout.count / 1000)")] : []) + given + cookies
            + connection
        var waits = isRemote ? Self.waits.prefix(lastFailure == nil ? .max : 1) : []
        let (code, io) = request(location, settings, of: context, waits: &waits)
        result.pointee = io
        guard let io else { return code }
        let first = io.pointee.head.first
        let isTransportStream = first == TSPacket.syncByte
        // The demuxer asks a playlist's connection where it was redirected to. One may begin with a byte order mark.
        guard isTransportStream || isRemote && first != UInt8(ascii: "#") && first != 0xEF else {
            return code
        }
        let opened = ProtocolBytes(ffmpeg, owning: io, url: location, timeout: timeout)
        var bytes: MediaBytes = opened
        if isRemote {
            bytes = SegmentBytes(opened, isTransportStream: isTransportStream, timeout: requestTimeout) {
                [unowned self] in
                lastFailure = "a segment is cut short"
                guard let wait = waits.popFirst(), pause(wait) else { return nil }
                return request(location, settings, of: context, waits: &waits).io.map {
                    ProtocolBytes(ffmpeg, owning: $0, url: location, timeout: timeout)
                }
            }
        }
        if isTransportStream {
            let known = tables[result] ?? StablePIDs.Tables()
            tables[result] = known
            bytes = StablePIDs(bytes, tables: known)
        }
        let bridge = InputBridge(ffmpeg, bytes, timeout: timeout)
        guard let wrapped = bridge.context else {
            result.pointee = nil
            return Int32(CFFMPEG_NO_MEMORY)
        }
        segments[wrapped] = bridge
        result.pointee = wrapped
        return code
    }

    /// The file that FFmpeg opens for `url`, also to decrypt it; `nil` for another protocol.
    private func localPath(of url: String) -> String? {
        var bytes = Array(url.utf8)[...]
        if bytes.starts(with: "crypto:".utf8) || bytes.starts(with: "crypto+".utf8) { bytes.removeFirst(7) }
        guard let name = ffmpeg.calls.avio_find_protocol_name(String(decoding: bytes, as: UTF8.self)),
            strcmp(name, "file") == 0
        else { return nil }
        return String(decoding: bytes.trimmingPrefix("file:".utf8), as: UTF8.self)
    }

    /// Opens `location` with `settings`, and tries again after each of `waits` while that fails.
    private func request(
        _ location: String, _ settings: NamedValues, of context: Context?, waits: inout ArraySlice<Int64>
    )
        -> (code: Int32, io: IO?)
    {
        while true {
            var options = OptionDictionary(ffmpeg, settings)
            var io: IO?
            var code = original.io_open(context, &io, location, AVIO_FLAG_READ, &options.pointer)
            lastFailure = code < 0 ? timeout.explain(code, ffmpeg) : nil
            if let opened = io, !begin(opened), Self.isRemote(location) {
                _ = original.io_close2(context, opened)
                (code, io, lastFailure) = (Int32(CFFMPEG_IO_ERROR), nil, "the server has sent no media")
            }
            guard code < 0, code != Int32(CFFMPEG_EXIT), let wait = waits.popFirst(), pause(wait) else {
                return (code, io)
            }
        }
    }

    /// Waits for `milliseconds`; false if the input is to end.
    private func pause(_ milliseconds: Int64) -> Bool {
        for _ in 0..<milliseconds / 50 {
            if timeout.mustEnd() { return false }
            usleep(50_000)
        }
        return true
    }

    private static func isRemote(_ location: String) -> Bool {
        location.trimmingPrefix("crypto+").hasPrefix("http")
    }

    /// Takes the cookies of a response, and buffers its first bytes. False if it is empty, or is an error page.
    private func begin(_ io: IO) -> Bool {
        if let text = ffmpeg.option("cookies", of: io), !text.isEmpty { cookies = [("cookies", text)] }
        _ = cffmpeg_take_chunk_state()
        _ = ffmpeg.calls.avio_r8(io)
        // The byte is still in the buffer.
        _ = ffmpeg.calls.avio_seek(io, 0, SEEK_SET)
        let head = io.pointee.head.prefix(64)
        // A key is any 16 bytes.
        guard head.count > 16, head.allSatisfy({ $0 >= 32 || isspace(Int32($0)) != 0 }) else {
            return !head.isEmpty
        }
        return head.first { $0 > 32 }.map { !"<{".utf8.contains($0) } ?? false
    }

    private func close(_ context: Context?, _ io: IO?) -> Int32 {
        if let io, segments.removeValue(forKey: io) != nil { return 0 }
        if isCutShort(io) { hasCutPlaylist = true }
        return original.io_close2(context, io)
    }
}

extension AVIOContext {
    /// The bytes that are buffered, and not yet read.
    fileprivate var head: UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(start: buf_ptr, count: buf_end - buf_ptr)
    }
}
