import CFFmpeg
import FreshetCore

/// Gives a backup the tracks of the programme, since many players choose their tracks only once.
///
/// Audio that the backup lacks is silence, and what the programme lacks is left out. A programme that has not begun is
/// assumed to have audio.
struct BackupTracks {
    private struct Silence {
        let track: MediaTrack
        let frame: SilentFrame
        var number = 0
        /// When it has begun, in microseconds, and its frames since then.
        var start: Int64?
        var count: Int64 = 0
    }

    /// A longer pause of the backup is not filled.
    private static let longestFill: Int64 = 10_000_000

    /// For each track of the backup, its number in the output.
    private(set) var numbers: [Int?] = []
    private var silences: [Silence] = []
    private var relabelled: [(own: MediaTrack, copy: MediaTrack)] = []
    private var assumedAudio: MediaTrack?

    /// The format of the output from here on.
    mutating func begin(_ backup: MediaFormat, programme: MediaFormat?) -> MediaFormat {
        let wanted = (programme?.entries ?? []).filter { $0.track.isKnown && !$0.track.isAttachedPicture }
        let playing = backup.tracks.indices.filter {
            backup.tracks[$0].movesClock && backup.tracks[$0].isKnown && !backup.entries[$0].isStopped
        }
        let matches = TrackIdentity.predecessors(
            of: wanted.map(\.track), in: playing.map { backup.tracks[$0] })
        let former = exchange(&silences, with: [])
        relabelled.removeAll { pair in !backup.tracks.contains { $0 === pair.own } }
        guard let programme, matches.contains(where: { $0 != nil }) else {
            numbers = Array(backup.tracks.indices)
            var entries = backup.entries
            let audio = programme == nil ? assumeAudio(beside: backup) : wanted.map(\.track).filter(\.isAudio)
            for track in audio { addSilence(like: track, continuing: former, to: &entries) }
            return MediaFormat(entries, backup.medium)
        }
        numbers = backup.tracks.map { _ in nil }
        var entries: [MediaFormat.Entry] = []
        for (entry, match) in zip(wanted, matches) {
            if let own = match.map({ playing[$0] }) {
                numbers[own] = entries.count
                entries.append(.init(track: relabel(backup.tracks[own], as: entry.track)))
            } else if entry.track.isAudio {
                addSilence(like: entry.track, continuing: former, to: &entries)
            } else if !entry.track.isVideo {
                entries.append(entry)
            }
        }
        return MediaFormat(entries, programme.medium)
    }

    /// The silent frames that end by `time`, in microseconds.
    mutating func silence(upTo time: Int64) -> [Sample] {
        var frames: [(time: Int64, sample: Sample)] = []
        for index in silences.indices {
            var silence = silences[index]
            let ffmpeg = silence.track.ffmpeg
            func place(_ count: Int64) -> Int64 {
                (silence.start ?? time)
                    + ffmpeg.calls.av_rescale_q(count, silence.frame.duration, .microseconds)
            }
            if silence.start == nil || time - place(silence.count) > Self.longestFill {
                silence.start = time
                silence.count = 0
            }
            while place(silence.count + 1) <= time,
                let sample = try? silence.frame.copy(at: place(silence.count), of: silence.track)
            {
                sample.track = silence.number
                frames.append((place(silence.count), sample))
                silence.count += 1
            }
            silences[index] = silence
        }
        return frames.sorted { $0.time < $1.time }.map(\.sample)
    }

    private mutating func addSilence(
        like track: MediaTrack, continuing former: [Silence], to entries: inout [MediaFormat.Entry]
    ) {
        guard
            var silence = former.first(where: { $0.track === track })
                ?? SilentFrame.make(like: track).map({ Silence(track: track, frame: $0) })
        else { return }
        silence.number = entries.count
        silences.append(silence)
        entries.append(.init(track: track))
    }

    /// `track` as it stands in for the programme's.
    private mutating func relabel(_ track: MediaTrack, as model: MediaTrack) -> MediaTrack {
        if track.identity == model.identity, model.attributes.list == nil { return track }
        if let known = relabelled.first(where: { $0.own === track }) { return known.copy }
        guard let copy = try? track.standingIn(for: model) else { return track }
        relabelled.append((track, copy))
        return copy
    }

    /// What encoders send by default, unless `backup` has audio.
    private mutating func assumeAudio(beside backup: MediaFormat) -> [MediaTrack] {
        guard !backup.tracks.contains(where: \.isAudio), let ffmpeg = backup.tracks.first?.ffmpeg else {
            return []
        }
        assumedAudio = assumedAudio ?? SilentFrame.usualTrack(ffmpeg)
        return assumedAudio.map { [$0] } ?? []
    }
}
