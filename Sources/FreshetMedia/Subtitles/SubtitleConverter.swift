import CFFmpeg
import FreshetCore

/// Turns the subtitles that MPEG-TS cannot carry into DVB subtitles. Times are in microseconds.
///
/// It sees the entries of a list after they are joined, so its tracks go on from one to the next.
final class SubtitleConverter: FrameReader {
    private typealias Slot = SubtitleSlots.Slot

    /// What becomes of a track of the input.
    private enum Route {
        /// It passes, with this number.
        case copy(Int)
        case convert(SubtitleDecoder, Slot)
        case drop
    }

    /// A muxer may close a longer gap between frames, and would then misplace the subtitles within it.
    private static let longestGap = MonotonicTimeline.jumpLimit
    /// A longer gap is a pause. Nobody can join within it, and its subtitles leave in one burst.
    private static let shortestPause: Int64 = 1_000_000

    private let reader: FrameReader
    private let name: String
    private let takesOnlyFiles: Bool
    /// Gives the tracks of the next entries of a list; `nil` once that was asked.
    private var preview: (() -> [[MediaTrack]])?
    private var slots = SubtitleSlots()
    private var routes: [Route] = []
    private var format = MediaFormat([], .init())
    /// The number of the first slot's track.
    private var firstSlotNumber = 0
    private var video = VideoShape(width: 1280, height: 720)
    private lazy var renderer = makeRenderer()
    private var timeline = Timeline()
    /// The latest decoding time, when the latest frame ends, and how far the timeline has moved that.
    private var clock: Int64?
    private var end = Int64.min
    private var shift: Int64 = 0
    private var events: ArraySlice<FrameEvent> = []
    /// True when `events` are followed by the end, or by a list's pause.
    private var isAtEnd = false
    private var reported: Set<String> = []

    /// A converter for the input that messages call `name`. If it `takesOnlyFiles`, the film's own subtitles are dropped.
    init(_ reader: FrameReader, name: String, takesOnlyFiles: Bool, preview: @escaping () -> [[MediaTrack]]) {
        self.reader = reader
        self.name = name
        self.takesOnlyFiles = takesOnlyFiles
        self.preview = preview
    }

    override var usedOptions: Set<String>? { reader.usedOptions }
    override var isEndless: Bool { reader.isEndless }

    override func next() throws(StageError) -> FrameEvent? {
        while true {
            if let event = events.popFirst() { return event }
            if exchange(&isAtEnd, with: false) { return nil }
            switch try reader.next() {
            case .format(let next): try begin(next)
            case .frame(let sample): try take(sample)
            case .notice(let text): return .notice(text)
            case nil:
                isAtEnd = true
                for slot in slots.all { slot.schedule.end(at: end) }
                if slots.all.contains(where: \.schedule.isShowing) { try send(upTo: end) }
            }
        }
    }

    private func begin(_ next: MediaFormat) throws(StageError) {
        timeline.begin(next)
        let start = next.medium.startMicroseconds + shift
        let former = zip(format.tracks, routes)
        let hasClock = next.tracks.contains(where: \.movesClock)
        let isWanted = { [takesOnlyFiles] (track: MediaTrack) in
            hasClock && track.isConvertedSubtitle && (!takesOnlyFiles || track.attributes.subtitleFile != nil)
        }
        video = next.tracks.first(where: \.isMovingPicture).map(VideoShape.init) ?? video
        // Players choose their tracks at the start.
        let upcoming = [next.tracks] + (preview.take()?() ?? [])
        let shapes = upcoming.joined().filter(\.isMovingPicture).map(VideoShape.init)
        let largest = shapes.max { $0.width < $1.width } ?? video
        for tracks in upcoming { _ = try slots.assign(tracks.filter(isWanted), over: largest, at: start) }
        let sharesSlots = next.medium.isPlaylist && !next.tracks.contains(where: isWanted)
        let sources = next.tracks.filter { isWanted($0) || sharesSlots && slots.hasSlot(forDVB: $0) }
        let assigned = try slots.assign(sources, over: largest, at: start)
        for slot in slots.all {
            slot.schedule.end(at: start) { content in !sources.contains { $0 === content.source } }
            let isText = zip(sources, assigned).first { $1 === slot }?.0.isTextSubtitle
            if let isText { slot.text = isText ? slot.text ?? "" : nil }
        }
        var entries: [MediaFormat.Entry] = []
        routes = next.entries.map { entry in
            if let index = sources.firstIndex(where: { $0 === entry.track }) {
                return route(
                    entry.track, to: assigned[index], after: former.first { $0.0 === entry.track }?.1)
            }
            if takesOnlyFiles, entry.track.kind == AVMEDIA_TYPE_SUBTITLE { return .drop }
            entries.append(entry)
            return .copy(entries.count - 1)
        }
        format = next
        firstSlotNumber = entries.count
        events.append(.format(MediaFormat(entries + slots.all.map { .init(track: $0.track) }, next.medium)))
    }

    private func route(_ track: MediaTrack, to slot: Slot?, after former: Route?) -> Route {
        guard let slot else {
            report(
                "\(name) has over \(SubtitleSlots.countLimit) tracks of subtitles; the others are left out")
            return .drop
        }
        if case .convert(let decoder, _) = former { return .convert(decoder, slot) }
        do { return .convert(try SubtitleDecoder(track), slot) } catch {
            report("\(error.message); left out")
            return .drop
        }
    }

    private func take(_ sample: Sample) throws(StageError) {
        let track = format.tracks[sample.track]
        switch routes[sample.track] {
        case .drop: break
        case .convert(let decoder, let slot): schedule(sample, from: decoder, in: slot)
        case .copy(let number):
            if track.movesClock { try advance(to: TrackFrame(sample, in: format)) }
            sample.track = number
            events.append(.frame(sample))
        }
    }

    private func schedule(_ sample: Sample, from decoder: SubtitleDecoder, in slot: Slot) {
        let source = decoder.track
        let decoded = decoder.decode(sample, video: video)
        if decoder.hasDamage { report("\(name) has subtitles that cannot be decoded, which are left out") }
        guard let subtitle = decoded else { return }
        let start = subtitle.start + shift
        var content = Slot.Content(source: source, events: subtitle.events)
        if !source.isTextSubtitle {
            content.picture = subtitle.picture
            content.text = source.codec == AV_CODEC_ID_DVB_SUBTITLE ? TextSegment.text(in: sample.bytes) : nil
        }
        // Only text with ends of its own may overlap.
        slot.schedule.end(at: start) { $0.source === source && ($0.picture != nil || subtitle.end == nil) }
        guard !subtitle.events.isEmpty || !subtitle.picture.bitmaps.isEmpty else { return }
        slot.schedule.add(
            .init(start: start, end: subtitle.end.map { $0 + shift } ?? .max / 2, content: content))
    }

    /// Sends the subtitles up to `frame`, which is video or audio.
    private func advance(to frame: TrackFrame) throws(StageError) {
        let placement = timeline.locate(frame.sample)
        let shown = frame.shownTime + placement.shift
        let last = clock ?? placement.decode
        // A film may state a start that is before its first frame.
        if clock == nil { for slot in slots.all { slot.schedule.skip(to: last) } }
        let pause = last + SubtitleConverter.shortestPause
        try send(upTo: min(placement.decode, last + SubtitleConverter.longestGap), pause: pause)
        clock = max(last, placement.decode)
        // FLV may state no duration for a picture.
        end = max(end, shown + max(placement.duration, 10_000))
        shift = placement.shift
        for slot in slots.all {
            slot.schedule.skip(to: placement.decode > pause ? placement.decode : last)
            guard frame.track.isVideo, frame.sample.isKeyframe else { continue }
            // The muxer then puts the repetition just behind the keyframe, where a new viewer begins.
            slot.schedule.noteKeyframe(at: placement.decode + OrderedWriter.subtitleLead + 1000)
        }
    }

    private func send(upTo limit: Int64, pause: Int64 = .max) throws(StageError) {
        for (index, slot) in slots.all.enumerated() {
            while let (time, update) = slot.schedule.next(upTo: limit, pause: pause) {
                let displaySet = displaySet(for: update, in: slot)
                let bytes = slot.text.map { TextSegment.adding($0, to: displaySet) } ?? displaySet
                // It travels in TS packets, behind a PES header.
                slot.schedule.noteSent(
                    (bytes.count + 200) / 184 * 188, at: time, hasPicture: !displaySet.isEmpty)
                if bytes.isEmpty { continue }
                let ffmpeg = slot.track.ffmpeg
                let sample = try Sample(ffmpeg, bytes: bytes[...])
                sample.track = firstSlotNumber + index
                sample.packet.pointee.pts = ffmpeg.calls.av_rescale_q(
                    time - shift, .microseconds, slot.track.timeBase)
                sample.packet.pointee.dts = sample.packet.pointee.pts
                sample.packet.pointee.flags |= AV_PKT_FLAG_KEY
                events.append(.frame(sample))
            }
            if slot.schedule.wasOverloaded {
                report("\(name) has more subtitles at a time than DVB carries, so some are late or left out")
            }
        }
    }

    /// Empty where only the text is repeated.
    private func displaySet(for update: CueSchedule<Slot.Content>.Update, in slot: Slot) -> [UInt8] {
        switch update {
        case .repetition where !slot.schedule.isShowing: return slot.encoder.show(nil)
        case .repetition(let hasPicture): return hasPicture ? slot.encoder.showAgain() : []
        case .change(let cues):
            guard let last = cues.last?.content else {
                slot.text = slot.text.map { _ in "" }
                return slot.encoder.show(nil)
            }
            let events = cues.flatMap { cue in
                cue.content.events.map { (text: $0, microseconds: cue.end - cue.start) }
            }
            slot.text = events.isEmpty ? last.text : PlainText.of(events.map(\.text))
            if let picture = last.picture { return slot.encoder.show(picture) }
            var picture = SubtitlePicture(width: slot.encoder.width, height: slot.encoder.height)
            if let notice = renderer?.draw(events, of: last.source, over: video, into: &picture) {
                report(notice)
            }
            return slot.encoder.show(picture)
        }
    }

    private func makeRenderer() -> TextRenderer? {
        do { return try TextRenderer() } catch {
            report("\(error.message); until then, only the page shows subtitles")
            return nil
        }
    }

    private func report(_ notice: String) {
        if reported.insert(notice).inserted { events.append(.notice(notice)) }
    }
}

extension MediaTrack {
    /// True for subtitles that FFmpeg decodes, and that MPEG-TS cannot carry.
    var isConvertedSubtitle: Bool {
        kind == AVMEDIA_TYPE_SUBTITLE && !MediaContainer.transportStream.carries(self)
            && Decoder.exists(for: codec, ffmpeg)
    }

    /// False for subtitles that are bitmaps.
    var isTextSubtitle: Bool {
        ![
            AV_CODEC_ID_DVD_SUBTITLE, AV_CODEC_ID_DVB_SUBTITLE, AV_CODEC_ID_HDMV_PGS_SUBTITLE,
            AV_CODEC_ID_XSUB,
        ]
        .contains(codec)
    }
}
