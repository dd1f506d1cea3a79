import CFFmpeg
import FreshetCore

/// Chooses the audio tracks of a playlist, and fills each of them in every entry.
///
/// A language returns to the track that has had it first. Else the first track has each entry's main audio. A track is
/// added when an entry has more audio than any before it.
struct ListAudio {
    /// What one of the list's tracks carries during an entry.
    struct Part {
        enum Source: Equatable {
            /// The entry's track with that number.
            case own(Int)
            /// The entry's main audio once more.
            case copy
            case silence
        }

        var source: Source
        var track: MediaTrack
        /// What `track` is to be sent with.
        var attributes: MediaTrack.Attributes
    }

    /// One of the list's tracks.
    private struct Slot {
        /// The first and the last audio of an entry's own on it.
        let first: MediaTrack
        var track: MediaTrack
        var coding: AudioCoding
        /// The language that was last stated for it.
        var language: String?
    }

    /// Audio below this sample rate lacks treble, and would spoil the entries behind it.
    private static let lowestFullRate: Int32 = 44100
    /// So many files are opened to find better audio, or to be sure that audio which no encoder makes can be copied
    /// throughout.
    private static let previewLimit = 100
    /// So many are opened to find further tracks. Every list does that, and waits for it.
    static let trackPreviewLimit = 8

    private var slots: [Slot] = []

    /// Begins the list with `tracks`, which are its first audio. A list that `mayGrow` may get further entries.
    mutating func begin(with tracks: [MediaTrack], mayGrow: Bool, _ preview: () -> PlaylistPreview) {
        guard let main = TrackIdentity.main(among: tracks) else { return }
        slots = ([main] + tracks.filter { $0 !== main }).map { track in
            let own = AudioCoding(track)
            let isKept = own == own.encodable || ListAudio.isShared(track, isMain: track === main, preview())
            return Slot(first: track, track: track, coding: isKept ? own : own.encodable)
        }
        // GStreamer hangs if a track is added while it starts.
        _ = preview().first(mediaLimit: ListAudio.trackPreviewLimit, skipsMusic: true) { item in
            _ = pair(MediaFormat(item.audio.map { .init(track: $0) }, .init()))
            return false
        }
        raiseMainCoding(mayGrow: mayGrow, preview)
    }

    /// Audio that is mono or lacks treble gets the stereo and the sample rate that later entries have.
    private mutating func raiseMainCoding(mayGrow: Bool, _ preview: () -> PlaylistPreview) {
        let own = slots[0].coding
        var rate = own.sampleRate
        var channelCount = own.channelCount
        func isFull() -> Bool { rate >= ListAudio.lowestFullRate && channelCount >= 2 }
        if isFull() { return }
        _ = preview().first(mediaLimit: ListAudio.previewLimit) { item in
            // The rate cannot change later.
            if case .unknown = item, rate < ListAudio.lowestFullRate { rate = 48000 }
            guard let other = ListAudio.main(of: item) else { return false }
            if own.sampleRate < ListAudio.lowestFullRate { rate = max(rate, min(48000, other.sampleRate)) }
            channelCount = max(channelCount, min(2, other.channelCount))
            return isFull()
        }
        if mayGrow, rate < ListAudio.lowestFullRate { rate = 48000 }
        guard (rate, channelCount) != (own.sampleRate, own.channelCount) else { return }
        slots[0].coding = AudioCoding(codec: own.codec, sampleRate: rate, channelCount: channelCount)
    }

    /// What each of the list's tracks carries for an entry with `format`. A track that has stopped is filled too.
    mutating func parts(for format: MediaFormat, canSilence: (MediaTrack) -> Bool) -> [Part] {
        let tracks = format.tracks
        let sources = pair(format)
        let main = sources.first.flatMap { $0 }.map { tracks[$0] }
        return slots.indices.compactMap { number in
            let former = slots[number].track
            var part = Part(source: .copy, track: main ?? former, attributes: (main ?? former).attributes)
            if let own = sources[number] {
                part = Part(source: .own(own), track: tracks[own], attributes: tracks[own].attributes)
                slots[number].track = tracks[own]
            } else if main == nil {
                guard let silent = canSilence(former) ? former : SilentFrame.usualTrack(former.ffmpeg) else {
                    return nil
                }
                part = Part(source: .silence, track: silent, attributes: silent.attributes)
            }
            // A filled track keeps its language and its role, so that players keep their choice.
            part.attributes.metadata = slots[number].track.attributes.metadata
            part.attributes.disposition = slots[number].track.attributes.disposition
            // So does audio that states no language: VLC restarts its decoder when the PMT names another one.
            if case let identity = slots[number].track.identity, identity.language != nil {
                slots[number].language = identity.role == .description ? nil : identity.language
            } else if let language = slots[number].language {
                part.attributes.metadata.removeAll { $0.name == "language" }
                part.attributes.metadata.append(("language", language))
            }
            if number > 0, sources[number] == nil { part.attributes.disposition &= ~AV_DISPOSITION_DEFAULT }
            if AudioCoding(part.track) != slots[number].coding {
                let next = slots[number].coding.successor
                // Players follow a change from mono to stereo.
                let channelCount = sources[number] == nil ? 0 : min(2, AudioCoding(part.track).channelCount)
                slots[number].coding =
                    channelCount > next.channelCount
                    ? AudioCoding(codec: next.codec, sampleRate: next.sampleRate, channelCount: channelCount)
                    : next
            }
            part.attributes.list = .audio(number: number, slots[number].coding)
            return part
        }
    }

    /// For each of the list's tracks, the number of the one of `format` that continues it. Adds those that are missing.
    private mutating func pair(_ format: MediaFormat) -> [Int?] {
        let tracks = format.tracks
        var others = tracks.indices.filter {
            tracks[$0].isAudio && tracks[$0].isKnown && !format.entries[$0].isStopped
        }
        var sources = [Int?](repeating: nil, count: slots.count)
        guard let home = slots.first?.first.identity else { return sources }
        let audio = others.map { tracks[$0] }
        let alike = audio.filter { home.language != nil && $0.identity == home }
        let main = TrackIdentity.main(among: alike.isEmpty ? audio : alike)
        guard let place = others.firstIndex(where: { tracks[$0] === main }) else {
            return sources
        }
        sources[0] = others.remove(at: place)
        let predecessors = TrackIdentity.predecessors(
            of: others.map { tracks[$0] }, in: slots.dropFirst().map(\.first))
        for (number, predecessor) in zip(others, predecessors) {
            if let predecessor {
                sources[predecessor + 1] = number
            } else {
                let track = tracks[number]
                slots.append(Slot(first: track, track: track, coding: AudioCoding(track).encodable))
                sources.append(number)
            }
        }
        return sources
    }

    private static func main(of item: PlaylistPreview.Item) -> AudioCoding? {
        TrackIdentity.main(among: item.audio).map(AudioCoding.init)
    }

    /// True when `track` can be copied throughout: all other entries are known to have its coding, or to need only silence
    /// that can be made.
    private static func isShared(_ track: MediaTrack, isMain: Bool, _ preview: PlaylistPreview) -> Bool {
        guard MediaContainer.transportStream.carries(track) else { return false }
        let hasSilence = SilentFrame.make(like: track) != nil
        let other = preview.first(mediaLimit: previewLimit) { item in
            if case .unknown = item { return true }
            guard let main = main(of: item) else { return !hasSilence }
            return !(isMain ? [main] : item.audio.map(AudioCoding.init)).contains(AudioCoding(track))
        }
        return other == nil
    }
}
