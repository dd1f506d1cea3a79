import CFFmpeg
import FreshetCore

/// The first events of a playlist's entry, until each of its tracks has shown where it starts.
struct EntryHead {
    /// So many events are read at most.
    private static let eventLimit = 256
    /// The first picture that is shown is among so many.
    private static let reorderCount = 4

    let events: [FrameEvent]
    let format: MediaFormat
    /// What has ended the entry behind these events.
    let failure: StageError?

    /// Reads the head of the entry at `location`. Throws if that has no frame.
    init(of reader: FrameReader, location: String) throws(StageError) {
        var events: [FrameEvent] = []
        var failure: StageError?
        do { try EntryHead.read(reader, into: &events) } catch { failure = error }
        guard let format = events.lazy.compactMap(\.format).first, events.contains(where: \.isFrame) else {
            let hint = SubtitleFile.isOne(location) ? ", and belongs in --subtitles" : ""
            throw failure ?? .failure("\(location) has no video and no audio\(hint)")
        }
        self.events = events
        self.format = format
        self.failure = failure
    }

    /// Says that the video does not continue the entry before. HEVC decoders would else mix up the pictures of both.
    func markBrokenLink() throws(StageError) {
        for case .frame(let sample) in events where format.tracks[sample.track].isMovingPicture {
            let track = format.tracks[sample.track]
            let marked = VideoHeaders(track.codec, extradata: track.extradata)?.markingBrokenLink(
                in: sample.bytes)
            if let marked { try sample.setBytes(marked, track.ffmpeg) }
            return
        }
    }

    /// When its video and its audio start. The entry before it has the `former` tracks.
    func start(after former: some Sequence<MediaTrack>) -> PlaylistClock.Start {
        var start = PlaylistClock.Start()
        for case .frame(let sample) in events where format.tracks[sample.track].movesClock {
            let track = format.tracks[sample.track]
            let shown = track.ticks(sample.packet.pointee.pts)
            if track.isAudio {
                start.audio = min(start.audio ?? shown, shown)
                if AudioJoiner.frameTicks(of: track) == nil { start.isAudioJoined = false }
            } else {
                start.video = min(start.video ?? shown, shown)
                start.videoTick = track.ticks(1)
            }
        }
        let isTimed = { (track: MediaTrack) in track.kind != AVMEDIA_TYPE_SUBTITLE }
        start.isAlike = format.tracks.filter(isTimed).elementsEqual(former.filter(isTimed)) {
            $0.isCoded(like: $1)
        }
        return start
    }

    /// A second format is the last of the `events`.
    private static func read(_ reader: FrameReader, into events: inout [FrameEvent]) throws(StageError) {
        var awaited: [Int: Int]?
        while awaited?.isEmpty != true, events.count < eventLimit, let event = try reader.next() {
            events.append(event)
            if case .format(let format) = event {
                if events.contains(where: \.isFrame) { return }
                // The first frame may have changed a track.
                events = events.filter { $0.format == nil } + [event]
                let played = format.tracks.enumerated().filter { $1.movesClock && $1.isKnown }
                awaited = Dictionary(uniqueKeysWithValues: played.map { ($0, $1.isVideo ? reorderCount : 1) })
            } else if case .frame(let sample) = event, let count = awaited?[sample.track] {
                awaited?[sample.track] = count > 1 ? count - 1 : nil
            }
        }
    }
}
