import CFFmpeg
import FreshetCore

/// Decodes the captions of a live stream to text: a film's own, teletext subtitles, and CEA-608. Times are in microseconds.
struct CaptionReader {
    private struct Entry {
        var track: CaptionTrack
        /// The stream's track that it is from.
        let source: MediaTrack
        /// When its last cue ends, unless that comes again.
        var deadline = Int64.max
    }

    private typealias Page = (number: String, language: String?, decoder: SubtitleDecoder)

    /// A film's text comes every second. A broadcaster may send a cue once.
    private static let timeouts: (film: Int64, broadcast: Int64) = (3_000_000, 30_000_000)
    /// How far a subtitle may be from the video's decoding time. Teletext often has times of another clock.
    private static let tolerance: ClosedRange<Int64> = -3_000_000...10_000_000
    /// An encoder's chunks come later than the stream's frames, so a cue is kept for so long after its end.
    private static let keptMicroseconds: Int64 = 500_000
    private static let trackLimit = 40
    private static let pageLimit = 8
    private static let cueLimit = 16
    /// No decoder reorders more pictures.
    private static let reorderLimit = 32

    /// What to tell, until it is taken.
    var notices: [String] = []
    private var format = MediaFormat([], .init())
    private var leading: MediaTrack?
    private var entries: [Entry] = []
    private var pages: [Page] = []
    private var channels = CaptionChannels()
    private var channelDecoders: [Int: SubtitleDecoder] = [:]
    /// The pairs of the pictures that are decoded and not yet shown.
    private var reordered: [(time: Int64, pairs: [EmbeddedCaptions.Pair])] = []
    private var clock: Int64?
    private var isDue = false

    /// Takes the stream's next event. Returns all captions if they have changed, and after a keyframe.
    mutating func take(_ event: FrameEvent) throws(StageError) -> [CaptionTrack]? {
        switch event {
        case .notice: break
        case .format(let next): begin(next)
        case .frame(let sample):
            let frame = TrackFrame(sample, in: format)
            if frame.track === leading {
                try advance(to: frame)
            } else if !frame.track.isPlayed {
                read(frame)
            }
        }
        return exchange(&isDue, with: false) ? entries.map(\.track) : nil
    }

    private mutating func begin(_ next: MediaFormat) {
        let playing = next.entries.filter { $0.track.isPlayed && $0.track.isKnown && !$0.isStopped }.map(
            \.track)
        leading = playing.first(where: \.isVideo) ?? playing.first
        pages.removeAll { page in !next.tracks.contains { $0 === page.decoder.track } }
        for track in next.tracks where track.codec == AV_CODEC_ID_DVB_TELETEXT {
            if !format.tracks.contains(where: { $0 === track }) { addPages(of: track) }
        }
        format = next
        isDue = !entries.isEmpty
        entries.removeAll { entry in !entry.source.isVideo && !next.tracks.contains { $0 === entry.source } }
    }

    /// The descriptor has two bytes for each page: its type and magazine, and its number (ETSI EN 300 468 §6.2.43).
    private mutating func addPages(of track: MediaTrack) {
        let bytes = track.extradata
        let languages = track.identity.language?.split(separator: ",").map(String.init) ?? []
        let listed = (0..<bytes.count / 2).filter { [2, 5].contains(bytes[2 * $0] >> 3) }.map { index in
            let magazine = (Int(bytes[2 * index]) + 7) % 8 + 1
            return (
                String(magazine << 8 | Int(bytes[2 * index + 1]), radix: 16), languages.dropFirst(index).first
            )
        }
        // Without a list, pages say for themselves that they are subtitles.
        for (number, language) in (listed.isEmpty ? [("subtitle", languages.first)] : listed).prefix(
            Self.pageLimit)
        {
            guard
                let decoder = try? SubtitleDecoder(
                    track, settings: [("txt_format", "text"), ("txt_page", number)])
            else {
                return notices.append("this FFmpeg lacks libzvbi, so the page shows no teletext subtitles")
            }
            let page = (number, language, decoder)
            pages.append(page)
            if !listed.isEmpty { show("", at: clock ?? 0, on: page) }
        }
    }

    private mutating func read(_ frame: TrackFrame) {
        var time = frame.shownTime
        if let clock, !Self.tolerance.contains(time - clock) { time = clock }
        for page in pages where page.decoder.track === frame.track {
            if let subtitle = page.decoder.decode(frame.sample) {
                show(PlainText.of(subtitle.events), at: time, on: page)
            }
        }
        guard frame.track.codec == AV_CODEC_ID_DVB_SUBTITLE,
            let text = TextSegment.text(in: frame.sample.bytes)
        else {
            return
        }
        let track = CaptionTrack(
            id: "\(frame.track.attributes.identifier)", language: tag(frame.track.identity.language))
        show(.init(time: time, text: text), on: track, from: frame.track, timeout: Self.timeouts.film)
    }

    private mutating func advance(to frame: TrackFrame) throws(StageError) {
        let time = frame.time
        if let clock, !(-MonotonicTimeline.backwardLimit...MonotonicTimeline.jumpLimit).contains(time - clock)
        {
            restart(at: time)
        }
        clock = time
        if frame.track.isVideo,
            case let pairs = EmbeddedCaptions.pairs(in: frame.sample.bytes, codec: frame.track.codec),
            !pairs.isEmpty
        {
            let position = reordered.firstIndex { $0.time > frame.shownTime } ?? reordered.count
            reordered.insert((frame.shownTime, pairs), at: position)
        }
        while let first = reordered.first, first.time <= time || reordered.count > Self.reorderLimit {
            reordered.removeFirst()
            for pair in first.pairs { try decode(pair, at: first.time, of: frame.track) }
        }
        for index in entries.indices {
            if entries[index].deadline <= time { append(.init(time: time, text: ""), to: index) }
            while entries[index].track.cues.dropFirst().first?.time ?? .max < time - Self.keptMicroseconds {
                entries[index].track.cues.removeFirst()
            }
        }
        if frame.track.isVideo, frame.sample.isKeyframe, !entries.isEmpty { isDue = true }
    }

    /// The clock has jumped, so the times so far mean nothing.
    private mutating func restart(at time: Int64) {
        reordered = []
        for index in entries.indices {
            entries[index].track.cues = [.init(time: time, text: "")]
            entries[index].deadline = .max
            isDue = true
        }
    }

    private mutating func decode(_ pair: EmbeddedCaptions.Pair, at time: Int64, of video: MediaTrack)
        throws(StageError)
    {
        guard let (channel, bytes) = channels.sort(pair) else { return }
        if channelDecoders[channel] == nil {
            let track = try MediaTrack(video.ffmpeg, nil, .init(timeBase: .microseconds))
            track.parameters.pointee.codec_type = AVMEDIA_TYPE_SUBTITLE
            track.parameters.pointee.codec_id = AV_CODEC_ID_EIA_608
            // Else the last letters of a line would wait for more.
            channelDecoders[channel] = try? SubtitleDecoder(
                track, settings: [("real_time_latency_msec", "0")])
        }
        let sample = try Sample(video.ffmpeg, bytes: bytes[...])
        // The decoder compares times, and the stream's may go back.
        sample.packet.pointee.pts = 0
        guard let subtitle = channelDecoders[channel]?.decode(sample) else { return }
        let cue = CaptionTrack.Cue(time: time, text: PlainText.of(subtitle.events.suffix(1)))
        show(
            cue, on: CaptionTrack(id: "CC\(channel + 1)", language: nil), from: video,
            timeout: Self.timeouts.broadcast)
    }

    private mutating func show(_ text: String, at time: Int64, on page: Page) {
        let source = page.decoder.track
        let track = CaptionTrack(
            id: "\(source.attributes.identifier)/\(page.number)", language: tag(page.language))
        show(.init(time: time, text: text), on: track, from: source, timeout: Self.timeouts.broadcast)
    }

    private mutating func show(
        _ cue: CaptionTrack.Cue, on track: CaptionTrack, from source: MediaTrack, timeout: Int64
    ) {
        if !entries.contains(where: { $0.track.id == track.id }), entries.count < Self.trackLimit {
            let position = entries.firstIndex { $0.track.id > track.id } ?? entries.count
            entries.insert(Entry(track: track, source: source), at: position)
        }
        guard let index = entries.firstIndex(where: { $0.track.id == track.id }) else { return }
        append(cue, to: index)
        if !cue.text.isEmpty { entries[index].deadline = cue.time + timeout }
    }

    private mutating func append(_ cue: CaptionTrack.Cue, to index: Int) {
        entries[index].deadline = .max
        guard entries[index].track.cues.last?.text != cue.text else { return }
        entries[index].track.cues =
            entries[index].track.cues.filter { $0.time < cue.time }.suffix(Self.cueLimit) + [cue]
        isDue = true
    }

    private func tag(_ stated: String?) -> String? {
        let language = Language(stated: stated)
        return language == .undetermined ? nil : language.shortCode
    }
}
