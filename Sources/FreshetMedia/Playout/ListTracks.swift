import CFFmpeg
import FreshetCore

/// Gives each entry of a playlist the tracks of the whole list, since players choose their tracks and decoders once.
///
/// It adds the tracks that an entry lacks, and marks each track with what a ``Transcoder`` is to make of it.
struct ListTracks {
    /// How far the entries are made alike.
    enum Mode {
        /// Each has only its own tracks.
        case own
        /// One without audio gets silence.
        case silence
        /// All have the same tracks.
        case steady
    }

    /// The tracks of an entry. Its own keep their numbers, and the added ones follow.
    struct Layout {
        var entries: [MediaFormat.Entry] = []
        /// The number of the main audio, and those of the tracks that repeat it.
        var mainAudio: Int?
        var copies: [Int] = []
        /// The numbers of the tracks that get silence.
        var silent: [Int] = []
        /// The number of the track that shows a cover.
        var cover: Int?
    }

    private struct Label: Hashable {
        let track: ObjectIdentifier
        let number: Int
    }

    let mode: Mode
    private(set) var video: ListVideo
    private var audio = ListAudio()
    /// The list's first audio; and its last, which only the mode `silence` keeps.
    private var firstAudio: [MediaTrack] = []
    private var lastAudio: [MediaTrack] = []
    private var hasLookedForAudio = false
    /// False when a selection of streams may have left video or audio out on purpose.
    private let wantsAllStreams: Bool
    /// True for a loop without an end, which reads its folders and lists afresh.
    private let isEndless: Bool
    private let walk: PlaylistWalk
    /// The marked copies of the last format's tracks. A track that has not changed must stay the same object.
    private var marked = PassMemory<Label, (own: MediaTrack, copy: MediaTrack)>()

    /// The tracks of the entries of `walk`.
    init(_ options: MediaInput.Options, walk: PlaylistWalk) {
        mode = options.isBackup ? .own : options.fillsTracks ? .steady : .silence
        video = ListVideo(isSteady: mode == .steady)
        wantsAllStreams = ["", "all"].contains(options.streams)
        isEndless = options.rounds == nil
        self.walk = walk
    }

    /// The next entry is a picture.
    mutating func expectPicture() {
        video.notePicture(walk.preview)
        lookForAudio(hasPicture: true)
    }

    /// The next entry is video or audio with `tracks`. True if it needs a cover.
    mutating func expect(_ tracks: [MediaTrack]) -> Bool {
        if !tracks.contains(where: \.isAudio) { lookForAudio(hasPicture: false) }
        if let own = tracks.first(where: \.isMovingPicture) { video.note(own, walk.preview) }
        guard mode == .steady, !tracks.contains(where: { $0.isVideo && $0.movesClock }) else { return false }
        video.noteMusic(countsPictures: wantsAllStreams, walk.preview)
        return video.codec != nil
    }

    /// The tracks for an entry whose own are `own`, with the `cover` that it gets.
    mutating func layout(of own: MediaFormat, cover: MediaTrack?, canSilence: (MediaTrack) -> Bool)
        throws(StageError) -> Layout
    {
        var layout = Layout(entries: own.entries)
        let ownAudio = own.tracks.filter { $0.isAudio && $0.isKnown }
        if firstAudio.isEmpty { begin(with: ownAudio) }
        if mode == .silence { addSilence(to: &layout, canSilence: canSilence) }
        guard mode == .steady else { return layout }
        marked.beginPass()
        if let cover {
            layout.cover = layout.entries.count
            layout.entries.append(.init(track: cover))
        }
        if let number = layout.entries.firstIndex(where: \.track.isMovingPicture) {
            let track = layout.entries[number].track
            if video.codec == nil { video.note(track, walk.preview) }
            var attributes = track.attributes
            attributes.list = video.listTrack(isAlone: walk.isSingleFile)
            layout.entries[number].track = try mark(track, attributes)
        }
        for part in audio.parts(for: own, canSilence: canSilence) {
            let track = try mark(part.track, part.attributes)
            switch part.source {
            case .own(let number):
                layout.entries[number].track = track
                layout.mainAudio = layout.mainAudio ?? number
            case .copy:
                layout.copies.append(layout.entries.count)
                layout.entries.append(.init(track: track))
            case .silence:
                layout.silent.append(layout.entries.count)
                layout.entries.append(.init(track: track))
            }
        }
        return layout
    }

    private mutating func begin(with tracks: [MediaTrack]) {
        firstAudio = tracks
        if mode == .steady {
            audio.begin(with: tracks, mayGrow: isEndless && !walk.isSingleFile, walk.preview)
        }
    }

    /// A first entry without audio gets silence like the audio of the entries that follow. Pictures always get silence.
    private mutating func lookForAudio(hasPicture: Bool) {
        var hasPicture = hasPicture
        guard mode != .own, firstAudio.isEmpty else { return }
        if !exchange(&hasLookedForAudio, with: true) {
            let found = walk.preview().first { item in
                if case .picture = item { hasPicture = true }
                return !item.audio.isEmpty
            }
            begin(with: found?.audio ?? [])
        }
        guard firstAudio.isEmpty, hasPicture, wantsAllStreams else { return }
        begin(with: (try? FFmpeg.load()).flatMap(SilentFrame.usualTrack).map { [$0] } ?? [])
    }

    /// Gives an entry without audio silence like the last audio, or like the list's first, or in AAC.
    private mutating func addSilence(to layout: inout Layout, canSilence: (MediaTrack) -> Bool) {
        let own = layout.entries.map(\.track).filter(\.isAudio)
        guard own.isEmpty, let ffmpeg = firstAudio.first?.ffmpeg else { return lastAudio = own }
        let choices = [lastAudio, firstAudio].map { $0.filter { $0.isKnown && canSilence($0) } }
        lastAudio = choices.first { !$0.isEmpty } ?? SilentFrame.usualTrack(ffmpeg).map { [$0] } ?? []
        layout.silent = lastAudio.indices.map { layout.entries.count + $0 }
        layout.entries += lastAudio.map { .init(track: $0) }
    }

    private mutating func mark(_ track: MediaTrack, _ attributes: MediaTrack.Attributes) throws(StageError)
        -> MediaTrack
    {
        let label = Label(track: ObjectIdentifier(track), number: attributes.list?.number ?? 0)
        if let known = marked.recall(label) { return known.copy }
        let copy = try track.copy(with: attributes)
        marked.remember((track, copy), for: label)
        return copy
    }
}
