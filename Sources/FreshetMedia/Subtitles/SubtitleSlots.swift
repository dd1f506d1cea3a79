import CFFmpeg
import FreshetCore

/// The tracks of DVB subtitles that an input sends. Each keeps its language from the first entry of a list to the last, and
/// is empty while an entry lacks that language.
struct SubtitleSlots {
    /// An input sends no more tracks.
    static let countLimit = 32

    /// One of the tracks.
    final class Slot {
        /// What a cue shows: an event of a text track, or a picture.
        struct Content {
            let source: MediaTrack
            var events: [String] = []
            var picture: SubtitlePicture?
            /// That of the picture, where it is known.
            var text: String?
        }

        let track: MediaTrack
        let language: Language
        let encoder: DVBEncoder
        var schedule: CueSchedule<Content>
        /// What is shown; `nil` while the track's source has no text, so that the page does not offer it.
        var text: String?

        fileprivate init(for source: MediaTrack, over video: VideoShape, at time: Int64) throws(StageError) {
            language = Language(stated: source.identity.language)
            var attributes = MediaTrack.Attributes(timeBase: AVRational(num: 1, den: 90_000))
            attributes.metadata = [("language", language.code)]
            attributes.disposition = source.attributes.disposition & AV_DISPOSITION_HEARING_IMPAIRED
            track = try MediaTrack(source.ffmpeg, nil, attributes)
            track.parameters.pointee.codec_type = AVMEDIA_TYPE_SUBTITLE
            track.parameters.pointee.codec_id = AV_CODEC_ID_DVB_SUBTITLE
            // Bitmaps keep their resolution, and text gets that of the video.
            let own = source.parameters.pointee
            let hasSize = !source.isTextSubtitle && own.width > 0 && own.height > 0
            let shape = hasSize ? VideoShape(width: own.width, height: own.height) : video
            let largest = VideoShape.usual
            let excess = max(
                1, Double(shape.width) / Double(largest.width), Double(shape.height) / Double(largest.height))
            func fitted(_ length: Int32) -> Int32 { max(2, Int32(Double(length) / excess + 0.5) & ~1) }
            encoder = try DVBEncoder(source.ffmpeg, width: fitted(shape.width), height: fitted(shape.height))
            schedule = CueSchedule(at: time)
        }
    }

    private(set) var all: [Slot] = []

    /// The slot of each of the `tracks` of an entry; `nil` past the limit. Slots that are added are for `video`, and begin
    /// at `time`.
    ///
    /// Players take the first track of a language. So a file comes before the film's own track, and full subtitles before
    /// those for the deaf and those of foreign lines alone.
    mutating func assign(_ tracks: [MediaTrack], over video: VideoShape, at time: Int64) throws(StageError)
        -> [Slot?]
    {
        func rank(_ track: MediaTrack) -> Int {
            let flags = track.attributes.disposition
            return (flags & AV_DISPOSITION_FORCED != 0 ? 4 : 0) + (track.identity.role == .main ? 0 : 2)
                + (track.attributes.subtitleFile == nil ? 1 : 0)
        }
        var slots = [Slot?](repeating: nil, count: tracks.count)
        for index in tracks.indices.sorted(by: { rank(tracks[$0]) < rank(tracks[$1]) }) {
            let language = Language(stated: tracks[index].identity.language)
            slots[index] = all.first { slot in slot.language == language && !slots.contains { $0 === slot } }
            guard slots[index] == nil, all.count < SubtitleSlots.countLimit else { continue }
            all.append(try Slot(for: tracks[index], over: video, at: time))
            slots[index] = all.last
        }
        return slots
    }

    /// True for DVB subtitles in a language that has a slot, which they then share with other entries of the list.
    func hasSlot(forDVB track: MediaTrack) -> Bool {
        guard track.codec == AV_CODEC_ID_DVB_SUBTITLE, track.identity.language?.contains(",") != true else {
            return false
        }
        return all.contains { $0.language == Language(stated: track.identity.language) }
    }
}
