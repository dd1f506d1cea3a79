import FreshetCore
import FreshetWire

/// Pulls the frames of a transport stream from its bytes, through a ``TransportStreamReader``.
final class TransportStreamDemuxer: FrameReader {
    /// Bytes that bring no frame for so long are a stall. Video alone may stand still for longer.
    private static let stallTimeout = Nanoseconds.seconds(10)
    /// How long a track that the PMT lists is awaited at the start.
    private static let startTimeoutMicroseconds: Int64 = 5_000_000

    /// Is called once for each stall, when the frames before it are given.
    var onStall: (() throws(StageError) -> Void)?
    /// For how long bytes have come since the last frame; `nil` once that was a stall.
    private var frameless: Nanoseconds?
    /// Is told once of video that cannot be decoded.
    private var gaps: StreamGaps?
    private let bytes: MediaBytes
    private let reader: TransportStreamReader
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 * 1024, alignment: 64)
    private var events: ArraySlice<FrameEvent> = []
    private var isAtEnd = false
    /// What ended the input; thrown when the frames before it are given.
    private var failure: StageError?

    /// Opens the transport stream in `bytes`, and waits for its first frames. libavformat's own demuxer takes a stream
    /// for which the user has given it options.
    static func open(_ ffmpeg: FFmpeg, _ options: Demuxer.Options, bytes: MediaBytes, interleaves: Bool)
        throws(StageError) -> FrameReader
    {
        var options = options
        options.formatName = "mpegts"
        guard options.settings.isEmpty else { return try Demuxer(ffmpeg, options, bytes: bytes) }
        let demuxer = TransportStreamDemuxer(ffmpeg, options, bytes: bytes, interleaves: interleaves)
        while !demuxer.reader.hasStarted, !demuxer.isAtEnd { try demuxer.read() }
        return demuxer
    }

    private init(_ ffmpeg: FFmpeg, _ options: Demuxer.Options, bytes: MediaBytes, interleaves: Bool) {
        (self.bytes, gaps) = (bytes, options.gaps)
        reader = TransportStreamReader(
            ffmpeg, name: options.name, for: .whole(options.selection, interleaves: interleaves),
            startTimeoutMicroseconds: TransportStreamDemuxer.startTimeoutMicroseconds)
    }

    deinit { buffer.deallocate() }

    override var usedOptions: Set<String>? { [] }
    override var isEndless: Bool { true }

    override func next() throws(StageError) -> FrameEvent? {
        while events.isEmpty, !isAtEnd {
            let timeout = reader.expectsSteadyFrames ? Self.stallTimeout : StillPause.liveTimeout
            guard let onStall, let frameless, frameless >= timeout else {
                try read()
                continue
            }
            try reader.flush()
            events = reader.popEvents()[...]
            if !events.isEmpty { break }
            self.frameless = nil
            try onStall()
        }
        if events.isEmpty, let failure { throw failure }
        return events.popFirst()
    }

    private func read() throws(StageError) {
        let start = SilenceTimeout.now()
        var count = 0
        do throws(StageError) { count = try bytes.read(into: buffer) } catch { failure = error }
        let wait = Nanoseconds(SilenceTimeout.now() - start)
        if !bytes.canSeek { reader.noteWait(microseconds: wait.count / 1000) }
        isAtEnd = count == 0
        if isAtEnd {
            do throws(StageError) { try reader.finish(isCutShort: bytes.isCutShort) } catch {
                throw failure ?? error
            }
        } else {
            try reader.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
        }
        if gaps != nil, reader.hasUndecodableVideo {
            gaps.take()?.report(.loss, before: .zero, length: .zero)
        }
        events = reader.popEvents()[...]
        // A silence of the input is no stall of its frames.
        frameless = events.isEmpty ? frameless.map { $0 + min(wait, .seconds(1)) } : .zero
    }
}
