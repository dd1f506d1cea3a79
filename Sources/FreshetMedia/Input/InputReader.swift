import CFFmpeg
import FreshetCore

/// Reads an opened input into the packets of a pipeline, up to its duration.
final class InputReader {
    /// True when the packets are a transport stream; false when they are coded frames.
    var isTransportStream: Bool { stream != nil }
    /// True when the last read gave nothing because nothing came within its short wait: read again.
    var isIdle: Bool { stream?.isIdle ?? hasReported }
    /// When to read again, if the last read gave nothing because a playlist waits.
    private(set) var retryTime: Instant?
    /// The gaps that a recording's index tells of, each by its distance from the start. Joining its files hides them.
    var knownGaps: ArraySlice<RecordingGap> = []
    /// The time of the first frame, and how long before the start that is.
    private var origin: (time: MediaTime?, preroll: Int64)?
    /// When the last gap may have been reported. Later frames arrive no earlier, also within one turn of the pipeline.
    private var gapTime = Instant.zero
    private let opener: InputOpener
    private var stream: TransportStreamSource?
    private var frames: FrameReader?
    /// The readers that ``frames`` consists of, as far as they are needed.
    private(set) var source: FrameReader?
    private var playlist: PlaylistReader?
    private var clock: LiveReader?
    private var limit: FrameLimit?
    private var packer: FramePacker?
    /// The last read ended at a notice, so that it is not held back while the source is awaited.
    private var hasReported = false
    /// True when reading may wait, so that each frame is handed on at once.
    private var isLive = true
    /// The user was told that a loop has nothing to play.
    private var isWaiting = false
    /// The only file, until its first format has shown where it begins.
    private var entry: PlayingEntry?
    private var watch: TrackWatch?

    /// A reader that is at its end until it plays something.
    init(_ opener: InputOpener) { self.opener = opener }

    /// Plays `opened` for `microseconds`, or to its end.
    func play(_ opened: OpenedInput, for microseconds: Int64?) throws(StageError) {
        let options = opener.options
        let delivery = opened.delivery
        isLive = !opened.isLocal
        stream = nil
        if case .stream(let input) = opened.source {
            stream = TransportStreamSource(
                input, loop: options.rounds == 1 ? nil : TransportStreamLoop(opener))
            stream?.limit = microseconds.map {
                TransportStreamLimit(microseconds: $0 + input.prerollMicroseconds)
            }
            if opened.isFinite { options.position?.begin(input.entry, at: .zero) }
            let path = input.version.map { _ in input.name }
            let length = input.entry.length
            options.position?.describeInput {
                "the input is \(InputSummary.text(ofStreamAt: path, length: length))"
            }
        }
        guard case .frames(var reader) = opened.source else { return }
        (source, playlist) = (reader, reader as? PlaylistReader)
        if playlist == nil, opened.isFinite || opened.lengthMicroseconds != nil {
            entry = PlayingEntry(location: opened.location)
            entry?.length = opened.lengthMicroseconds.map { .microseconds($0) }
        }
        // A program behind a pipe may run at any speed, so its timestamps cannot be judged.
        if delivery.isFromNetwork {
            clock = LiveReader(reader, name: options.name, isRealTime: delivery == .realTime)
        }
        reader = clock ?? reader
        limit = microseconds.map { FrameLimit(reader, microseconds: $0) }
        reader = limit ?? reader
        if options.subtitles != .off {
            reader = SubtitleConverter(reader, name: options.name, takesOnlyFiles: options.subtitles != .auto)
            {
                [playlist] in playlist?.nextTracks() ?? []
            }
        }
        frames = reader
        packer = FramePacker(try FFmpeg.load())
    }

    /// How much of ``Options/duration`` is left; zero once it is over.
    var remaining: Nanoseconds? {
        if stream?.limit?.isReached == true || limit?.isReached == true { return .zero }
        return (stream?.limit?.remaining ?? limit?.remaining).map { .microseconds($0) }
    }

    /// Leaves no more than `microseconds` of the duration.
    func shorten(to microseconds: Int64) {
        stream?.limit?.shorten(to: microseconds)
        limit?.shorten(to: microseconds)
    }

    /// Shows `watch` what is read from now on, if that is one live input.
    func setWatch(_ watch: TrackWatch) {
        if isLive, frames?.isEndless != false { self.watch = watch }
        stream?.watch = self.watch
    }

    /// See ``MediaInput/read(into:context:)``.
    func read(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if let retryTime, context.now < retryTime { return true }
        while playlist == nil, let notice = opener.notices.popFirst() { context.report(.notice(notice)) }
        let given = output.count
        var hasMore = false
        if let stream {
            hasMore = try stream.read(into: &output, context: &context)
            if let successor = stream.successor {
                try play(successor, for: stream.limit?.remaining)
            }
        }
        if stream == nil { hasMore = try readFrames(into: &output, context: &context) }
        follow(stream?.pause ?? playlist?.pause, hasGiven: output.count > given, context: &context)
        return hasMore
    }

    private func readFrames(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
        -> Bool
    {
        guard let frames else { return false }
        defer {
            let lostCount = cffmpeg_take_lost_count()
            if lostCount > 0 { context.gaps?.report(.loss, before: context.now, length: .zero) }
            context.counters.add(.lost, lostCount)
            context.counters.add(.clockCorrections, clock?.takeCorrectionCount() ?? 0)
        }
        hasReported = false
        while FramePacker.canPut(into: output, context: context) {
            guard let event = try frames.next() else {
                if playlist?.pause == nil, !MediaInterrupt.isRequested {
                    reportGaps(upTo: .max, context: context)
                }
                return playlist?.pause != nil
            }
            watch?.take(event, now: context.now)
            packer?.put(event, into: &output, context: &context)
            if !knownGaps.isEmpty { placeGaps(before: event, in: output, context: context) }
            switch event {
            case .format(let format): beginEntry(with: format)
            // A folder may have more notices than the context holds.
            case .notice:
                hasReported = isLive || playlist != nil
                if playlist != nil { gapTime = Instant(nanoseconds: SilenceTimeout.now()) }
            case .frame:
                if gapTime > context.now { output[output.count - 1].info.arrival = gapTime }
                if isLive { return true }
            }
            if hasReported { break }
        }
        return true
    }

    /// Reports the known gaps before `event`, which is the last packet of `output`.
    private func placeGaps(
        before event: FrameEvent, in output: borrowing PacketBatch, context: borrowing StageContext
    ) {
        if let format = event.format { origin = origin ?? (nil, format.medium.prerollMicroseconds / 1000) }
        guard event.isFrame, let (first, preroll) = origin else { return }
        let time = output[output.count - 1].info.mediaTime
        origin?.time = first ?? time
        reportGaps(upTo: time.since(first ?? time).count / 1_000_000 - preroll, context: context)
    }

    private func reportGaps(upTo offset: Int64, context: borrowing StageContext) {
        while let gap = knownGaps.first, gap.from <= offset {
            knownGaps.removeFirst()
            gapTime = max(gapTime, context.now) + Nanoseconds(1)
            context.gaps?.report(gap.cause, before: gapTime, length: .milliseconds(gap.length))
        }
    }

    private func beginEntry(with format: MediaFormat) {
        let length = entry?.length
        opener.options.position?.describeInput {
            "the input is \(InputSummary.text(of: format.tracks, length: length))"
        }
        guard var entry = entry.take() else { return }
        entry.position = opener.options.start - .microseconds(format.medium.prerollMicroseconds)
        opener.options.position?.begin(entry, at: .zero)
    }

    /// Notes when to read again, and tells when a loop begins and ceases to wait.
    private func follow(_ pause: InputPause?, hasGiven: Bool, context: inout StageContext) {
        retryTime = pause.map { context.now + $0.interval }
        if let problem = pause?.problem {
            if !exchange(&isWaiting, with: true) { context.report(.notice("\(problem); waiting")) }
            context.problem = problem
        } else if isWaiting, hasGiven {
            isWaiting = false
            context.problem = nil
            context.report(.notice("\(opener.options.name) plays again"))
        }
    }
}
