import CFFmpeg
import FreshetCore

/// Takes a container apart into the coded frames of the selected streams, and gives a new format wherever one of them
/// changes, begins or stops.
final class Demuxer: FrameReader {
    typealias Options = InputContainer.Options

    /// What is kept for each selected stream.
    private struct Stream {
        let follower: StreamFollower
        var times: DecodeTimes
        var order: PresentationOrder?
        var packed: PackedPictures?
        var hidden = HiddenFrames()
        /// `nil` where frames must not wait, and for MP4, which has no timestamps of single frames.
        var repair: TimestampRepair?
        var hasBegun = false
        /// The clock of HLS jumps only between segments. One of MP4, or of video alone, begins with a keyframe, so a gap
        /// before any other picture is a pause. The audio that would show this comes after all of the segment's video.
        var jumpsOnlyAtKeyframes = false
    }

    /// The most packets read ahead at the start, and the pictures among them that show whether they have times.
    private static let lookaheadLimit = 512
    private static let orderWitnessCount = 12

    /// The format at the start.
    private(set) var format = MediaFormat([], .init())
    private let ffmpeg: FFmpeg
    private let options: Options
    private let container: InputContainer
    private var interleaver: InputInterleaver?
    /// True once a stream may have replaced another. That must be known before more is read, so nothing is read ahead.
    private var replacesStreams = false
    /// The frames that were read ahead at the start, until the first event is read.
    private var first: [TrackFrame]?
    /// By libavformat's number; `nil` for one that is not selected.
    private var streams: [Stream?] = []
    private var tracks = TrackSet(MediaFormat([], .init()), streams: [])
    /// Events that are ready, the next one last.
    private var queue: [FrameEvent] = []
    private var hasDamagedTimes = false
    private var hasReportedDamage = false
    private var hasReportedRepair = false
    private var hasReportedCut = false
    private var isAtEnd = false
    /// What ended the input; thrown when the frames before it are given.
    private var failure: StageError?

    /// Opens what `options` say; from `bytes` where they are given.
    init(_ ffmpeg: FFmpeg, _ options: Options, bytes: MediaBytes? = nil) throws(StageError) {
        self.ffmpeg = ffmpeg
        self.options = options
        container = try InputContainer(ffmpeg, options, bytes: bytes)
        super.init()
        let context = container.context
        let (selected, notice) = try options.selection.streams(ffmpeg, of: context, name: options.name)
        if selected.isEmpty { throw .failure("\(options.name) has no audio, video, subtitle or data stream") }
        for index in 0..<Int(context.pointee.nb_streams) {
            try addStream(isWanted: selected.contains(index), isLate: false)
        }
        let first = lookAhead()
        let described = selected.compactMap { index in
            first.first { $0.stream == index }?.track ?? streams[index]?.follower.track
        }
        let starts = selected.map { start(of: $0, in: first) }
        var medium = medium(of: selected)
        if container.isMatroska {
            medium.startMicroseconds = starts.reduce(medium.startMicroseconds) { min($0, $1 ?? $0) }
        }
        format = MediaFormat(opening: described, starts: starts, medium)
        let isStream = container.mayJump || !options.isLocal || container.formatName == "flv"
        tracks = TrackSet(format, streams: selected, mayStop: isStream)
        if let notice { tracks.events.append(.notice(notice)) }
        self.first = first
    }

    /// True when the content has not shown the container, or no better than a file name's extension would.
    var isFormatGuessed: Bool { container.context.pointee.probe_score <= AVPROBE_SCORE_EXTENSION }

    /// True once a frame was left out because the medium ends, or is damaged, inside it.
    var isCutShort: Bool { container.isCutShort }

    /// The picture file in the tags of music: the front cover, or else the first.
    var coverArt: [UInt8]? {
        guard !format.tracks.contains(where: \.isMovingPicture) else { return nil }
        let context = container.context.pointee
        let pictures = (0..<Int(context.nb_streams)).compactMap { context.streams[$0]?.pointee }
            .filter { $0.attached_pic.size > 0 }
        let front = pictures.first { ffmpeg.entries($0.metadata).value("comment") == "Cover (front)" }
        return (front ?? pictures.first).map {
            Array(UnsafeBufferPointer(start: $0.attached_pic.data, count: Int($0.attached_pic.size)))
        }
    }

    override var usedOptions: Set<String>? { container.usedOptions }
    override var isEndless: Bool { container.context.pointee.duration <= 0 }
    override var statedMicroseconds: Int64? { container.statedMicroseconds }
    override var formatName: String { container.formatName }
    override var subtitleCount: Int { container.subtitleCount }
    override var playlistRestart: PlaylistRestart? { container.playlistRestart }

    /// A ``LiveClock`` must see the frames of a network source as they arrive, unless they come in fragments.
    override func setDelivery(_ delivery: Delivery) {
        let hasFragments = container.isMP4 || container.isSegmented
        guard !delivery.isFromNetwork || hasFragments else { return }
        interleaver = InputInterleaver(
            streamCount: streams.count, mayJump: container.mayJump, hasFragments: hasFragments)
        if options.needsSubtitlesEarly, delivery == .stored,
            format.tracks.contains(where: \.isConvertedSubtitle)
        {
            interleaver?.advanceSubtitles(after: format.medium.startMicroseconds)
        }
        for (index, stream) in streams.enumerated() where stream?.follower.track.movesClock == true {
            interleaver?.setAwaited(true, stream: index)
        }
    }

    override func next() throws(StageError) -> FrameEvent? {
        if let first = first.take() { pass(first) }
        while queue.isEmpty {
            if !tracks.events.isEmpty {
                swap(&queue, &tracks.events)
                queue.reverse()
            } else if !isAtEnd {
                let start = SilenceTimeout.now()
                let frames = read()
                if !options.isLocal {
                    interleaver?.noteWait(microseconds: (SilenceTimeout.now() - start) / 1000)
                }
                pass(frames)
            } else {
                if let failure { throw failure }
                return nil
            }
        }
        return queue.popLast()
    }

    /// When the first frame of `stream` plays. Since FFmpeg 8.1, the start of AAC in Matroska leaves out its priming, which
    /// is among the `first` frames all the same.
    private func start(of stream: Int, in first: [TrackFrame]) -> Int64? {
        let stated = container.startMicroseconds(ofStream: stream)
        guard container.isMatroska, let stated, let frame = first.first(where: { $0.stream == stream }),
            frame.track.codec == AV_CODEC_ID_AAC
        else { return stated }
        return min(stated, frame.time)
    }

    private func medium(of selected: [Int]) -> MediaFormat.Medium {
        var medium = MediaFormat.Medium(
            metadata: ffmpeg.entries(container.context.pointee.metadata), mayJump: container.mayJump,
            isStored: !isEndless, startMicroseconds: container.startMicroseconds)
        let programs = InputProgram.all(of: container.context, ffmpeg)
        if container.formatName == "mpegts",
            let service = programs.first(where: { selected.allSatisfy($0.streams.contains) })
        {
            medium.serviceID = service.id
            medium.metadata += service.metadata
            // The services of a multiplex have clocks of their own.
            let starts = selected.compactMap(container.startMicroseconds(ofStream:))
            medium.startMicroseconds = starts.min() ?? medium.startMicroseconds
        }
        return medium
    }

    private func addStream(isWanted: Bool, isLate: Bool) throws(StageError) {
        guard let stream = container.context.pointee.streams[streams.count] else {
            return streams.append(nil)
        }
        guard isWanted else {
            stream.pointee.discard = AVDISCARD_ALL
            return streams.append(nil)
        }
        let track = try MediaTrack(ffmpeg, stream)
        let packed = PackedPictures(track)
        var added = Stream(
            follower: StreamFollower(track, stream: streams.count, isLate: isLate), times: .init(ffmpeg),
            packed: packed)
        if track.movesClock, !container.isMP4, options.isLocal || formatName == "hls" {
            added.repair = TimestampRepair(track, hasDerivedTimes: track.isAudio && container.mayJump)
        }
        if packed != nil || container.hasOnlyDecodeTimes && PresentationOrder.applies(to: track) {
            added.order = PresentationOrder(ffmpeg)
            container.context.pointee.flags &= ~AVFMT_FLAG_GENPTS
        }
        streams.append(added)
    }

    /// Adds a stream that has appeared since the start. One that is not selected may still replace a track.
    private func addLateStream() throws(StageError) {
        let (context, index) = (container.context, streams.count)
        let programs = InputProgram.all(of: context, ffmpeg).filter { $0.streams.contains(index) }
        let isRelated =
            programs.isEmpty || programs.contains { $0.streams.contains { $0 < index && streams[$0] != nil } }
        let kind = context.pointee.streams[index]?.pointee.codecpar.pointee.codec_type
        let isSelected = options.selection.matches(stream: index, of: context, ffmpeg)
        let mayReplace = streams.contains {
            $0?.follower.track.isPlayed == true && $0?.follower.track.kind == kind
        }
        if mayReplace { replacesStreams = true }
        if !isSelected { tracks.substitutes.insert(index) }
        let isOtherRendition = !isRelated && container.formatName == "hls"
        try addStream(isWanted: isSelected ? !isOtherRendition : mayReplace && isRelated, isLate: true)
    }

    /// Reads the first frames, until the audio that libavformat has seen is described, and until it shows whether the
    /// pictures of a file have presentation times. Those frames are in libavformat's buffer: nothing is waited for.
    private func lookAhead() -> [TrackFrame] {
        let isFile = options.isLocal && !container.mayJump
        let reordered = streams.indices.filter {
            guard isFile, let stream = streams[$0] else { return false }
            return stream.order == nil && PresentationOrder.applies(to: stream.follower.track)
        }
        let delayed = streams.indices.filter {
            isFile && !container.isMP4 && streams[$0]?.follower.track.parameters.pointee.video_delay ?? 0 > 0
        }
        var pictureCounts: [Int: Int] = [:]
        for index in delayed {
            let delay = Int(streams[index]?.follower.track.parameters.pointee.video_delay ?? 0)
            pictureCounts[index] = delay + 1
        }
        for index in reordered { pictureCounts[index] = Demuxer.orderWitnessCount }
        var frames: [TrackFrame] = []
        for _ in 0..<Demuxer.lookaheadLimit where !isAtEnd {
            let awaitsAudio = streams.contains {
                $0?.follower.isDescribing == true && $0?.follower.track.parameters.pointee.sample_rate != 0
            }
            let awaitsVideo = pictureCounts.contains { index, count in
                frames.count { $0.stream == index } < count
            }
            let awaitsEdit =
                container.isMP4 && !isEndless
                && streams.contains { $0?.hasBegun == false && $0?.follower.track.isVideo == true }
            guard awaitsAudio || awaitsVideo || awaitsEdit else { break }
            frames += read()
        }
        for index in reordered
        where PresentationOrder.isMissing(in: frames.filter { $0.stream == index }, ffmpeg) {
            streams[index]?.order = PresentationOrder(ffmpeg)
        }
        for index in delayed where streams[index]?.order == nil {
            DecodeTimes.correctStart(of: frames.filter { $0.stream == index })
        }
        return frames
    }

    /// Reads one packet, and gives the frames that are ready.
    private func read() -> [TrackFrame] {
        var ready: [TrackFrame] = []
        do throws(StageError) {
            if let sample = try container.read() {
                let index = sample.track
                while streams.count <= index { try addLateStream() }
                if streams[index]?.packed?.unpack(sample) == false { return ready }
                for checked in streams[index]?.repair?.append(sample) ?? [sample] {
                    try follow(checked, ready: &ready)
                }
                return ready
            }
        } catch { failure = error }
        isAtEnd = true
        for index in streams.indices {
            for sample in streams[index]?.repair?.flush() ?? [] { try? follow(sample, ready: &ready) }
        }
        for stream in streams { try? stream?.follower.finish(ready: &ready) }
        return ready
    }

    private func follow(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        let index = sample.track
        guard let follower = streams[index]?.follower else { return }
        guard streams[index]?.times.complete(sample.packet, follower.track) == true else {
            return hasDamagedTimes = true
        }
        if streams[index]?.hasBegun == false { begin(follower.track, with: sample) }
        if streams[index]?.jumpsOnlyAtKeyframes == true, !sample.isKeyframe { sample.followsPause = true }
        for kept in streams[index]?.hidden.append(sample, of: follower.track) ?? [] {
            try follower.take(kept, ready: &ready)
        }
    }

    /// Notes how `track` is stored, and how much of a video an edit list hides if `sample`, its first frame, has come
    /// before the format is made.
    private func begin(_ track: MediaTrack, with sample: Sample) {
        streams[sample.track]?.hasBegun = true
        if track.isVideo, formatName == "hls" {
            let hasAudio = streams.contains { $0?.follower.track.isAudio == true }
            streams[sample.track]?.jumpsOnlyAtKeyframes =
                VideoHeaders.isMP4Record(track.extradata) || !hasAudio
        }
        guard format.tracks.isEmpty, track.isVideo, sample.isHidden,
            let start = container.startMicroseconds(ofStream: sample.track)
        else { return }
        track.attributes.hiddenMicroseconds = start - track.microseconds(sample.packet.pointee.pts)
    }

    /// Turns `frames` into events.
    private func pass(_ frames: [TrackFrame]) {
        var timed: [TrackFrame] = []
        for frame in frames {
            if let order = streams[frame.stream]?.order {
                order.take(frame, ready: &timed)
            } else {
                timed.append(frame)
            }
        }
        if isAtEnd { for stream in streams { stream?.order?.finish(ready: &timed) } }
        for frame in interleaver?.interleave(timed, drains: isAtEnd || replacesStreams) ?? timed {
            tracks.take(frame)
        }
        while let index = tracks.dropped.popLast() {
            if tracks.substitutes.contains(index) {
                streams[index] = nil
            } else {
                streams[index]?.follower.suspend()
            }
        }
        if isAtEnd { tracks.finish() }
        if !hasReportedRepair, streams.contains(where: { $0?.repair?.hasRepaired == true }) {
            hasReportedRepair = true
            tracks.events.append(.notice(TimestampRepair.notice(of: options.name)))
        }
        if container.takeMissedSegments() {
            tracks.events.append(.notice("\(options.name): a segment cannot be fetched, and is left out"))
        }
        if isAtEnd, failure == nil, let missing = container.shortfall, !exchange(&hasReportedCut, with: true)
        {
            let length = RecordingGap.lengthText(missing / 1000)
            tracks.events.append(.notice("\(options.name) has given \(length) less than its stated length"))
            options.gaps?.report(.cut, before: .distantFuture, length: .microseconds(missing))
        }
        if isAtEnd, isCutShort, !exchange(&hasReportedCut, with: true) {
            options.gaps?.report(.cut, before: Instant(nanoseconds: SilenceTimeout.now()))
        }
        let hasDamage =
            container.isCutShort || hasDamagedTimes || streams.contains { $0?.follower.hasDamage == true }
        if hasDamage, !hasReportedDamage {
            hasReportedDamage = true
            tracks.events.append(
                .notice("\(options.name) is cut short or damaged: frames that are not whole are left out"))
        }
    }
}
