import FreshetCore
import FreshetWire

/// Puts captions into chunks, as an MP4 box of the type `free` in front of a fragment. So they are signed and forwarded
/// with the media, and a page that knows no captions gives them to a browser that skips them.
struct CaptionBox {
    /// Chunks of audio alone are all keyframes. Captions are repeated no more often, in microseconds.
    private static let repetitionInterval: Int64 = 250_000

    /// The stream's captions as they are now.
    var tracks: [CaptionTrack] = []
    /// The last cue that was sent of each track.
    private var sent: [String: CaptionTrack.Cue] = [:]
    private var lastRepetition = Int64.min / 2

    /// Adds the tracks that have a new cue to `chunk`, and to a keyframe all of them.
    mutating func add(to chunk: inout MediaChunk) {
        let changed = tracks.filter { $0.cues.last != sent[$0.id] }
        let isRepeated =
            chunk.isKeyframe && abs(chunk.microseconds - lastRepetition) >= CaptionBox.repetitionInterval
        guard !changed.isEmpty || isRepeated && !tracks.isEmpty, !chunk.video.isEmpty || !chunk.audio.isEmpty
        else {
            return
        }
        if chunk.isKeyframe { lastRepetition = chunk.microseconds }
        var writer = JSONWriter()
        writer.list { writer in
            for track in chunk.isKeyframe ? tracks : changed {
                let known = chunk.isKeyframe ? nil : track.cues.firstIndex { $0 == sent[track.id] }
                let cues = Array(track.cues[(known.map { $0 + 1 } ?? 0)...])
                writer.object { CaptionBox.write(track, cues, at: chunk.sourceMicroseconds, into: &$0) }
            }
        }
        sent = Dictionary(
            uniqueKeysWithValues: tracks.compactMap { track in track.cues.last.map { (track.id, $0) } })
        var box: [UInt8] = []
        box.append(bigEndian: UInt32(12 + writer.bytes.count))
        box += Array("freetext".utf8) + writer.bytes
        if chunk.video.isEmpty { chunk.audio = box + chunk.audio } else { chunk.video = box + chunk.video }
    }

    private static func write(
        _ track: CaptionTrack, _ cues: [CaptionTrack.Cue], at time: Int64, into writer: inout JSONWriter
    ) {
        writer.member("id", track.id)
        writer.member("language", orNull: track.language)
        writer.array("cues") { writer in
            for cue in cues {
                writer.object { writer in
                    writer.member("offset", cue.time - time)
                    writer.member("text", cue.text)
                }
            }
        }
    }
}
