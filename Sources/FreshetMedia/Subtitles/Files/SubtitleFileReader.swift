import CFFmpeg
import FreshetCore

/// Adds a track to a film for each of its subtitle files, and puts their cues between its frames.
final class SubtitleFileReader: FrameReader {
    private struct Source {
        let track: MediaTrack
        var cues: ArraySlice<CueList.Cue>
    }

    private let reader: FrameReader
    private let startMicroseconds: Int64
    private var sources: [Source] = []
    private var notices: [String] = []
    private var events: ArraySlice<FrameEvent> = []
    private var format = MediaFormat([], .init())
    private var timeline = Timeline()
    /// When the film begins and when its first frame here is shown, in microseconds of the timeline.
    private var origin: Int64?
    private var firstTime: Int64 = 0
    private var hasGivenFrame = false

    /// Reads `files` for the film of `reader`, which was opened at `startMicroseconds`. A file that cannot be read is left
    /// out with a notice, unless it is named and the reader `isStrict`.
    init(
        _ reader: FrameReader, files: [SubtitleFile], startMicroseconds: Int64, rule: FileRule, isStrict: Bool
    )
        throws(StageError)
    {
        self.reader = reader
        self.startMicroseconds = startMicroseconds
        super.init()
        for file in files.prefix(SubtitleSlots.countLimit + 1) {
            do throws(StageError) { try add(file, rule: rule) } catch {
                if file.isNamed, isStrict { throw error }
                notices.append("\(error.message); the film plays without these subtitles")
            }
        }
    }

    override var usedOptions: Set<String>? { reader.usedOptions }
    override var isEndless: Bool { reader.isEndless }

    override func next() throws(StageError) -> FrameEvent? {
        if let event = events.popFirst() { return event }
        switch try reader.next() {
        case .format(let own):
            timeline.begin(own)
            format = own
            if origin == nil {
                firstTime = own.medium.startMicroseconds
                origin = firstTime + own.medium.prerollMicroseconds - startMicroseconds
            }
            events += exchange(&notices, with: []).map(FrameEvent.notice)
            return .format(MediaFormat(own.entries + sources.map { .init(track: $0.track) }, own.medium))
        case .frame(let sample) where format.tracks[sample.track].movesClock:
            let placement = timeline.locate(sample)
            // A playlist takes the first frame for that of a picture or of audio.
            if exchange(&hasGivenFrame, with: true) { try addCues(before: placement) }
            events.append(.frame(sample))
            return events.popFirst()
        case let event: return event
        }
    }

    private func add(_ file: SubtitleFile, rule: FileRule) throws(StageError) {
        let (text, notice) = SubtitleCharset.decode(try file.read(rule: rule), language: file.language)
        let list = try CueList(text, name: file.path)
        notices += (notice.map { ["\(file.path) \($0)"] } ?? []) + list.notices
        let track = try file.track(FFmpeg.load(), codec: list.codec, header: list.header)
        sources.append(Source(track: track, cues: list.cues[...]))
    }

    private func addCues(before placement: Timeline.Placement) throws(StageError) {
        guard let origin else { return }
        let limit = placement.decode + InputInterleaver.subtitleLead
        for index in sources.indices {
            while let cue = sources[index].cues.first, origin + cue.start * 1000 <= limit {
                sources[index].cues.removeFirst()
                let start = max(origin + cue.start * 1000, firstTime)
                let duration = (origin + cue.end * 1000 - start) / 1000
                guard duration > 0 else { continue }
                let sample = try Sample(sources[index].track.ffmpeg, bytes: ArraySlice(cue.payload.utf8))
                sample.track = format.tracks.count + index
                sample.packet.pointee.pts = (start - placement.shift) / 1000
                sample.packet.pointee.dts = sample.packet.pointee.pts
                sample.packet.pointee.duration = duration
                events.append(.frame(sample))
            }
        }
    }
}
