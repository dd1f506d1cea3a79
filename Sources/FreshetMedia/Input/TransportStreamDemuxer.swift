import FreshetCore

/// Takes apart a transport stream that is read in order. Where its PMT replaces a stream, the rest is opened as a new
/// input: libavformat does not notice another codec on the same PID, and holds back the last frames of a PID that ends.
final class TransportStreamDemuxer: FrameReader {
    /// The format at the start of the current part.
    private(set) var format = MediaFormat([], .init())
    private let ffmpeg: FFmpeg
    private var options: Demuxer.Options
    private let parts: StreamParts
    private var demuxer: Demuxer?

    /// Opens the transport stream in `bytes`; waits for its first frames.
    init(_ ffmpeg: FFmpeg, _ options: Demuxer.Options, bytes: MediaBytes) throws(StageError) {
        self.ffmpeg = ffmpeg
        self.options = options
        self.options.formatName = "mpegts"
        // libavformat cuts a longer PES packet in two; by default at 200 KB.
        if options.isImmediate { self.options.settings.append(("max_packet_size", "4000000")) }
        parts = StreamParts(bytes)
        // Only the PMT tells at once whether a picture has audio to wait for.
        parts.program.isStrict = options.isImmediate
        super.init()
        demuxer = try open()
    }

    override var usedOptions: Set<String>? { demuxer?.usedOptions }
    override var isEndless: Bool { true }

    override func next() throws(StageError) -> FrameEvent? {
        while true {
            if let event = try demuxer?.next() { return event }
            demuxer = nil
            guard parts.beginNext() else { return nil }
            demuxer = try open()
        }
    }

    /// Opens the part that begins. Tracks are awaited for five seconds, unless the options say otherwise. Video that
    /// has begun between two keyframes is awaited for thirty, up to 64 MB, and what has come until then is probed
    /// again.
    private func open() throws(StageError) -> Demuxer {
        let tables = parts.program.tables
        parts.isKeeping = true
        let span = options.analyzeMicroseconds ?? 5_000_000
        var demuxer = try probe(ReplayedBytes(tables, then: parts), microseconds: span, byteCount: 20_000_000)
        let early = tables + parts.takeKept()
        if parts.isScrambled, !options.isImmediate, !demuxer.format.hasKnownPlayed {
            throw .failure("\(options.name) is scrambled; descramble it first")
        }
        if !options.isImmediate, demuxer.format.lacksPicture, parts.hasPicture {
            demuxer = try probe(
                ReplayedBytes(early, then: parts), microseconds: 30_000_000, byteCount: 64_000_000)
        }
        if !options.isImmediate { parts.program.neededPIDs = demuxer.format.playedIdentifiers }
        format = demuxer.format
        return demuxer
    }

    private func probe(_ bytes: MediaBytes, microseconds: Int64, byteCount: Int) throws(StageError) -> Demuxer
    {
        var options = options
        options.analyzeMicroseconds = microseconds
        options.settings.insert(("probesize", String(byteCount)), at: 0)
        return try Demuxer(ffmpeg, options, bytes: bytes)
    }
}
