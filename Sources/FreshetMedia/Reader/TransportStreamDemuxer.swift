import FreshetCore

/// Pulls the frames of a transport stream from its bytes, through a ``TransportStreamReader``.
final class TransportStreamDemuxer: FrameReader {
    /// A stream that has no PMT in so many bytes has none.
    private static let tableByteLimit = 3 << 20
    /// How long a track that the PMT lists is awaited at the start.
    private static let startTimeoutMicroseconds: Int64 = 5_000_000

    private let bytes: MediaBytes
    private let reader: TransportStreamReader
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 * 1024, alignment: 64)
    private var events: ArraySlice<FrameEvent> = []
    private var isAtEnd = false
    /// What ended the input; thrown when the frames before it are given.
    private var failure: StageError?

    /// Opens the transport stream in `bytes`, and waits for its first frames. libavformat's own demuxer takes a stream
    /// without tables, and one for which the user has given it options.
    static func open(_ ffmpeg: FFmpeg, _ options: Demuxer.Options, bytes: MediaBytes, interleaves: Bool)
        throws(StageError) -> FrameReader
    {
        var options = options
        options.formatName = "mpegts"
        guard options.settings.isEmpty else { return try Demuxer(ffmpeg, options, bytes: bytes) }
        let demuxer = TransportStreamDemuxer(ffmpeg, options, bytes: bytes, interleaves: interleaves)
        let reader = demuxer.reader
        while !reader.hasStarted, !demuxer.isAtEnd, reader.early?.count ?? 0 < tableByteLimit {
            try demuxer.read()
        }
        guard let early = reader.early else { return demuxer }
        if let failure = demuxer.failure { throw failure }
        return try Demuxer(ffmpeg, options, bytes: ReplayedBytes(early, then: bytes))
    }

    private init(_ ffmpeg: FFmpeg, _ options: Demuxer.Options, bytes: MediaBytes, interleaves: Bool) {
        self.bytes = bytes
        reader = TransportStreamReader(
            ffmpeg, name: options.name, for: .whole(options.selection, interleaves: interleaves),
            startTimeoutMicroseconds: TransportStreamDemuxer.startTimeoutMicroseconds)
    }

    deinit { buffer.deallocate() }

    override var usedOptions: Set<String>? { [] }
    override var isEndless: Bool { true }

    override func next() throws(StageError) -> FrameEvent? {
        while events.isEmpty, !isAtEnd { try read() }
        if events.isEmpty, let failure { throw failure }
        return events.popFirst()
    }

    private func read() throws(StageError) {
        let start = SilenceTimeout.now()
        var count = 0
        do throws(StageError) { count = try bytes.read(into: buffer) } catch { failure = error }
        if !bytes.canSeek { reader.noteWait(microseconds: (SilenceTimeout.now() - start) / 1000) }
        isAtEnd = count == 0
        if isAtEnd {
            try reader.finish()
        } else {
            try reader.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
        }
        events = reader.popEvents()[...]
    }
}
