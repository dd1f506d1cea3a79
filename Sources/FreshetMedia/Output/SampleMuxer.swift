import CFFmpeg
public import FreshetCore

/// Turns a stream of samples into the bytes of a container, in memory.
///
/// The first packet it takes must be the stream's format; where a later one changes the tracks, a transport stream gets a
/// new PMT version and any other container starts again. Bytes are taken away with ``unread`` and ``removeFirst(_:)``
/// before more samples are given, or the buffer grows.
public final class SampleMuxer {
    /// What to make.
    public struct Options: Sendable {
        /// The container, as `format=` names it ("ts" is MPEG-TS).
        public var formatName = "ts"
        /// Which of the input's streams to keep, by FFmpeg's stream specifiers joined by ","; "" for all.
        public var streams = ""
        /// Bits per second of a constant-rate transport stream, null packets included, `Int32.max` at most; 0 for as many
        /// as the media take. Gaps of more than 20 seconds in the source's times are closed then, not filled.
        public var muxRate = 0
        /// The programme's name; "" keeps the medium's own.
        public var programName = ""
        /// Longest span between two clock references of a transport stream.
        public var clockInterval = Nanoseconds.milliseconds(40)
        /// How far a transport stream's clock runs ahead of decoding: how long a receiver must hold a frame
        /// at least.
        public var delay = Nanoseconds.milliseconds(100)

        /// The defaults.
        public init() {}
    }

    /// The longest gap that is filled with null packets, in microseconds.
    private static let longestPaddedGap: Int64 = 20_000_000

    /// Things worth telling a person, until they are taken.
    public var notices: [String] = []
    private var options: Options
    private let container: MediaContainer
    private let buffer: MuxedBuffer
    private let sink: MuxedBytes
    private var selection: SampleSelection
    private var muxer: MediaMuxer?
    private var timeline: Timeline
    private var format: MediaFormat?
    private var firstTime: MediaTime?
    private var hasReportedRate = false
    private var ffmpeg: FFmpeg?

    /// A muxer that has taken nothing.
    public convenience init(_ options: Options) throws(StageError) { try self.init(options, sink: nil) }

    /// A muxer into `sink` in place of its own buffer.
    init(_ options: Options, sink: MuxedBytes?) throws(StageError) {
        self.options = options
        selection = SampleSelection(options.streams)
        // FFmpeg counts them in 32 bits.
        guard options.muxRate <= Int(Int32.max) else {
            throw .usage("mux-rate must be \(Int32.max) bits per second at most, not \(options.muxRate)")
        }
        // At a constant rate the longest gap that stays one is filled at once.
        let gapByteCount = options.muxRate / 8 * Int(SampleMuxer.longestPaddedGap / 1_000_000)
        buffer = MuxedBuffer(limit: (64 << 20) + gapByteCount)
        self.sink = sink ?? buffer
        let named = try MediaContainer(named: options.formatName)
        container = named.isMP4 ? .fragmentedMP4 : named
        let longestGap =
            options.muxRate > 0 ? SampleMuxer.longestPaddedGap : ClockFiller.longestGapMicroseconds
        timeline = Timeline(longestGap: container.isTransportStream ? longestGap : .max)
    }

    /// The bytes not yet taken away; valid until the next call.
    public var unread: UnsafeRawBufferPointer { buffer.unread }

    /// Takes the first `byteCount` unread bytes away.
    public func removeFirst(_ byteCount: Int) { buffer.removeFirst(byteCount) }

    /// Takes a format or a sample.
    public func take(_ packet: consuming Packet) throws(StageError) {
        var packet = packet
        let ffmpeg = try loaded()
        guard let event = FrameEvent.take(from: &packet, ffmpeg),
            let kept = try selection.apply(to: event, ffmpeg)
        else { return }
        try take(kept)
    }

    /// Takes an event of the tracks that are wanted.
    func take(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .notice(let text): notices.append(text)
        case .format(let next):
            timeline.begin(next)
            defer { format = next }
            guard let muxer else {
                // Other containers start at the first frame, which says where zero is.
                if container.isTransportStream { try open(next, zero: 0) }
                return
            }
            let goesOn = try muxer.follow(next)
            collectNotices(of: muxer)
            if goesOn { return }
            try finish()
            notices.append(
                "\(format.map(next.changes(since:)) ?? ""); the \(container.name) output starts again")
        case .frame(let sample):
            guard let format else { throw .failure("frames came before their format") }
            let movesClock = format.tracks[sample.track].movesClock
            let hadClosedGap = timeline.hasClosedGap
            let placement = timeline.place(sample)
            if timeline.hasClosedGap, !hadClosedGap {
                notices.append(
                    "the input has pauses of over \(timeline.longestGap / 1_000_000) s, which are left out")
            }
            if muxer == nil { try open(format, zero: format.medium.startMicroseconds + placement.shift) }
            guard let muxer else { return }
            try muxer.write(sample)
            collectNotices(of: muxer)
            if movesClock { checkRate(at: MediaTime(ticks: placement.decode * 27)) }
        }
    }

    private func loaded() throws(StageError) -> FFmpeg {
        if let ffmpeg { return ffmpeg }
        let loaded = try FFmpeg.load()
        ffmpeg = loaded
        return loaded
    }

    private func open(_ format: MediaFormat, zero: Int64) throws(StageError) {
        var muxing = MediaMuxer.Options(container: container, zeroMicroseconds: zero, marksPriming: true)
        if container.isTransportStream {
            // What is sent has no choice of containers.
            muxing.advice =
                "use --transcode auto, or choose the other streams (--streams v is all video, a all audio)"
            // One audio frame to a PES packet: no frame waits for the next ones.
            muxing.settings = [("pes_payload_size", "0")]
            muxing.transport = .init(
                muxRate: options.muxRate, delayMicroseconds: options.delay.count / 1000,
                clockIntervalMicroseconds: options.clockInterval.count / 1000,
                serviceName: options.programName)
        }
        let muxer = try MediaMuxer(try loaded(), format, into: sink, muxing)
        collectNotices(of: muxer)
        self.muxer = muxer
    }

    private func collectNotices(of muxer: MediaMuxer) {
        if muxer.notices.isEmpty { return }
        notices += muxer.notices
        muxer.notices.removeAll()
    }

    /// At a constant rate that is too low, the clock falls behind the media without end.
    private func checkRate(at time: MediaTime) {
        guard options.muxRate > 0, !hasReportedRate else { return }
        let first = firstTime ?? time
        firstTime = first
        let elapsed = Int64(Int128(buffer.writtenByteCount) * 8_000_000_000 / Int128(options.muxRate))
        if elapsed > time.since(first).count + options.delay.count {
            hasReportedRate = true
            notices.append(
                "mux-rate \(options.muxRate) is too low for this input: "
                    + "its frames leave later than they are shown"
            )
        }
    }

    /// Gives a transport stream another ``Options/programName``.
    package func rename(to name: String) throws(StageError) {
        guard exchange(&options.programName, with: name) != name, let muxer else { return }
        try muxer.rename(to: name)
        collectNotices(of: muxer)
    }

    /// Hands out what is complete.
    public func flush() { muxer?.flush() }

    /// Writes the frames that wait to be interleaved, unless they wait for a track that lags. More frames may follow.
    package func drain() throws(StageError) { try muxer?.drain() }

    /// Ends the container; its last bytes are in ``unread`` then.
    public func finish() throws(StageError) {
        try muxer?.finish()
        muxer = nil
    }
}
