import CFFmpeg
import FreshetCore

/// The tracks of a sequence of coded frames. It travels as the attachment of the first packet (`isFormat`), and again
/// whenever a track changes, begins or stops. A frame names its track by `stream_index`, and counts time in that track's
/// time base.
final class MediaFormat: Sendable {
    /// A track, and its state in this format.
    struct Entry {
        var track: MediaTrack
        /// True while no frames of it come.
        var isStopped = false
        /// How long an encoder's priming is heard before the first picture, in microseconds.
        var primingMicroseconds: Int64 = 0
    }

    /// What is known of the medium as a whole.
    struct Medium {
        /// Title, service_name and the like.
        var metadata: NamedValues = []
        /// The number of the service (program) that the tracks of a transport stream belong to.
        var serviceID: Int?
        /// True when the container's clock may jump (transport streams).
        var mayJump = false
        /// True when all of it is there already, so that reading ahead causes no delay.
        var isStored = false
        /// True for a live stream that has or had AAC audio, so that its players may decode no other.
        var hasAAC = false
        /// True when pauses of the audio are filled with silence.
        var fillsPauses = false
        /// When playback starts, in microseconds of the medium's clock: at the first frame that is not priming.
        var startMicroseconds: Int64 = 0
        /// How long before the start that was asked for playback starts, because a keyframe is there.
        var prerollMicroseconds: Int64 = 0
        /// True for an entry of a playlist, but not of a backup.
        var isPlaylist = false
    }

    let entries: [Entry]
    /// The tracks, in the order that frames number them.
    let tracks: [MediaTrack]
    let medium: Medium

    init(_ entries: [Entry], _ medium: Medium) {
        self.entries = entries
        self.medium = medium
        tracks = entries.map(\.track)
    }

    /// A format whose tracks first play at `starts`, in microseconds, where that is known. AAC that begins at most one
    /// frame before the first picture is an encoder's priming, which a transport stream cannot mark as such.
    convenience init(opening tracks: [MediaTrack], starts: [Int64?], _ medium: Medium) {
        var medium = medium
        var entries = tracks.map { Entry(track: $0) }
        let pictures = zip(tracks, starts).filter { $0.0.isVideo && !$0.0.isAttachedPicture }
        if let picture = pictures.compactMap(\.1).min(), picture > medium.startMicroseconds {
            // libavformat gives the container's start, which may be the audio's, to subtitles that it has not read yet.
            let audioStarts = zip(tracks, starts).filter(\.0.isAudio).map(\.1)
            let leads = zip(tracks, starts).map { track, start in
                !track.isPlayed && audioStarts.contains(start) ? 0 : max(0, picture - (start ?? picture))
            }
            let isPriming = zip(tracks, leads).allSatisfy {
                $1 == 0 || ($0.codec == AV_CODEC_ID_AAC && $1 <= $0.frameMicroseconds + 100)
            }
            if isPriming {
                medium.startMicroseconds = picture
                for index in entries.indices { entries[index].primingMicroseconds = leads[index] }
            }
        }
        self.init(entries, medium)
    }

    /// The numbers of the tracks, with the main audio in front of the other audio.
    var mainAudioFirst: [Int] {
        var numbers = Array(tracks.indices)
        let main = TrackIdentity.main(among: tracks.filter(\.isAudio))
        if let first = tracks.firstIndex(where: \.isAudio),
            let own = tracks.firstIndex(where: { $0 === main })
        {
            numbers.insert(numbers.remove(at: own), at: first)
        }
        return numbers
    }

    /// For each track, the one of `earlier` that it continues.
    func predecessors(in earlier: [MediaTrack]) -> [Int?] {
        TrackIdentity.predecessors(of: tracks, in: earlier)
    }

    /// True when a video or audio track has another codec than the one of `earlier` that it continues.
    func hasOtherCodec(than earlier: MediaFormat) -> Bool {
        zip(tracks, predecessors(in: earlier.tracks)).contains { track, predecessor in
            track.isPlayed && predecessor.map { earlier.tracks[$0].codec != track.codec } == true
        }
    }

    /// What is different from `earlier`, in words; "" when nothing is.
    func changes(since earlier: MediaFormat) -> String {
        let predecessors = predecessors(in: earlier.tracks)
        var changes: [String] = []
        for (entry, predecessor) in zip(entries, predecessors) where entry.track.isKnown {
            let track = entry.track
            guard let old = predecessor.map({ earlier.entries[$0] }), old.track.isKnown else {
                changes.append("a new \(track.kindName) track begins (\(track.coding))")
                continue
            }
            if entry.isStopped {
                if !old.isStopped { changes.append("the \(track.name) has stopped") }
            } else if track.coding != old.track.coding {
                changes.append("the \(track.kindName) changes from \(old.track.coding) to \(track.coding)")
            } else if track.pixelAspect != old.track.pixelAspect {
                changes.append(
                    "the pixel aspect ratio changes from \(old.track.pixelAspect.text) to \(track.pixelAspect.text)"
                )
            } else if !track.isCoded(like: old.track) {
                changes.append("the \(track.name) has a new codec configuration")
            } else if old.isStopped {
                changes.append("the \(track.name) resumes")
            }
        }
        for (index, old) in earlier.entries.enumerated() where old.track.isKnown && !old.isStopped {
            let successor = predecessors.firstIndex(of: index).map { tracks[$0] }
            if successor?.isKnown != true { changes.append("the \(old.track.name) has ended") }
        }
        return changes.joined(separator: " and ")
    }

    /// Hands the format to `packet` and marks it as one.
    func attach(to packet: inout Packet) {
        packet.info.flags.insert(.isFormat)
        packet.unsafeAttach(
            Unmanaged.passRetained(self).toOpaque(),
            release: { Unmanaged<MediaFormat>.fromOpaque($0).release() },
            duplicate: { Unmanaged<MediaFormat>.fromOpaque($0).retain().toOpaque() })
    }

    /// The format that `packet` carries; `nil` when it carries none.
    static func attached(to packet: borrowing Packet) -> MediaFormat? {
        guard packet.info.flags.contains(.isFormat), let attachment = packet.unsafeAttachment else {
            return nil
        }
        return Unmanaged<MediaFormat>.fromOpaque(attachment).takeUnretainedValue()
    }
}
