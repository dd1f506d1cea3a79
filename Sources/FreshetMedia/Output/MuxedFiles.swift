import CFFmpeg
import FreshetCore

/// Collects in memory the files of a muxer that opens its own, as HLS does.
final class MuxedFiles: MuxedBytes {
    private final class File: MuxedBytes {
        var bytes: [UInt8] = []

        override func write(_ more: UnsafeRawBufferPointer) -> Int32 {
            bytes.append(contentsOf: more)
            return 0
        }
    }

    /// The folder that the muxer is told to write to. It is no protocol of FFmpeg's, so the muxer renames nothing.
    static let folder = "memory://"

    /// The URL of the main file.
    let url: String
    private let ffmpeg: FFmpeg
    private let take: (_ name: String, _ bytes: [UInt8]) -> Void
    private var files: [(name: String, file: File, bridge: OutputBridge)] = []

    /// Files whose main one is called `name`; `take` gets each when the muxer closes it.
    init(_ ffmpeg: FFmpeg, name: String, take: @escaping (_ name: String, _ bytes: [UInt8]) -> Void) {
        self.ffmpeg = ffmpeg
        self.take = take
        url = MuxedFiles.folder + name
    }

    /// Makes `context` write here. This object must outlive it.
    func attach(to context: UnsafeMutablePointer<AVFormatContext>) {
        context.pointee.opaque = Unmanaged.passUnretained(self).toOpaque()
        context.pointee.io_open = { context, io, url, _, _ in
            guard let files = MuxedFiles.of(context), let url else { return Int32(CFFMPEG_IO_ERROR) }
            io?.pointee = files.open(String(String(cString: url).dropFirst(MuxedFiles.folder.count)))
            return 0
        }
        context.pointee.io_close2 = { context, io in
            MuxedFiles.of(context)?.close(io)
            return 0
        }
    }

    private static func of(_ context: UnsafeMutablePointer<AVFormatContext>?) -> MuxedFiles? {
        context?.pointee.opaque.map { Unmanaged<MuxedFiles>.fromOpaque($0).takeUnretainedValue() }
    }

    private func open(_ name: String) -> UnsafeMutablePointer<AVIOContext>? {
        let file = File()
        let bridge = OutputBridge(ffmpeg, file)
        files.append((name, file, bridge))
        return bridge.context
    }

    private func close(_ io: UnsafeMutablePointer<AVIOContext>?) {
        guard let index = files.firstIndex(where: { $0.bridge.context == io }) else { return }
        ffmpeg.calls.avio_flush(io)
        let closed = files.remove(at: index)
        take(closed.name, closed.file.bytes)
    }
}
