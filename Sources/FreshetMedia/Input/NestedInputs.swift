import CFFmpeg
import FreshetCore
import FreshetWire
import Glibc

/// Opens what a demuxer opens by itself, such as HLS playlists, keys and segments.
///
/// libavformat does not pass the TLS options on to these, nor the headers for a local playlist, so they are added here.
/// MPEG-TS segments of HLS are read through ``StablePIDs``.
///
/// For a channel of the API, local files are checked here. FFmpeg's file protocol is on the context's blacklist at all
/// other times, so a demuxer that bypasses the callback opens no file.
final class NestedInputs {
    private typealias IO = UnsafeMutablePointer<AVIOContext>
    private typealias Context = UnsafeMutablePointer<AVFormatContext>

    /// Options for the HLS demuxer. It reuses a connection only if it has opened that itself.
    static var settings: NamedValues { [("http_persistent", "0"), ("http_multiple", "0")] }

    /// Why a file was refused. The HLS demuxer would skip it and go on.
    private(set) var refusal: StageError?
    private let ffmpeg: FFmpeg
    private let rule: FileRule
    private let connection: NamedValues
    private let timeout: SilenceTimeout
    /// A copy of the context as it was made, for its own callbacks.
    private let defaults: AVFormatContext
    private var segments: [IO: InputBridge] = [:]
    /// By playlist, which is known by where it keeps its open segment.
    private var tables: [UnsafeMutablePointer<IO?>: StablePIDs.Tables] = [:]

    /// Takes over the opening of inputs for `context`, which must not outlive this object.
    init(
        _ ffmpeg: FFmpeg, of context: UnsafeMutablePointer<AVFormatContext>, connection: NamedValues,
        rule: FileRule, timeout: SilenceTimeout
    ) {
        self.ffmpeg = ffmpeg
        self.connection = connection
        self.rule = rule
        self.timeout = timeout
        defaults = context.pointee
        if rule.isConfined {
            _ = ffmpeg.calls.av_opt_set(context, "protocol_blacklist", "file,pipe,fd,unix", 0)
        }
        context.pointee.opaque = Unmanaged.passUnretained(self).toOpaque()
        context.pointee.io_open = { context, io, url, flags, options in
            NestedInputs.of(context).open(context, io, url, flags, options)
        }
        context.pointee.io_close2 = { context, io in NestedInputs.of(context).close(context, io) }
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
        let code = withUnsafeMutablePointer(to: &own.pointer) { own in
            for (name, value) in connection { _ = ffmpeg.calls.av_dict_set(options ?? own, name, value, 0) }
            return defaults.io_open(context, result, url, flags, options ?? own)
        }
        guard code >= 0, let result, let io = result.pointee, let url else { return code }
        guard let format = context?.pointee.iformat, strcmp(format.pointee.name, "hls") == 0,
            beginsWithSyncByte(io)
        else { return code }
        let bytes = ProtocolBytes(ffmpeg, owning: io, url: String(cString: url), timeout: timeout)
        let known = tables[result] ?? StablePIDs.Tables()
        tables[result] = known
        let bridge = InputBridge(ffmpeg, StablePIDs(bytes, tables: known), timeout: timeout)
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

    private func beginsWithSyncByte(_ io: IO) -> Bool {
        let first = ffmpeg.calls.avio_r8(io)
        // The byte is still in the buffer.
        _ = ffmpeg.calls.avio_seek(io, 0, SEEK_SET)
        return first == Int32(TSPacket.syncByte)
    }

    private func close(_ context: Context?, _ io: IO?) -> Int32 {
        if let io, segments.removeValue(forKey: io) != nil { return 0 }
        return defaults.io_close2(context, io)
    }
}
