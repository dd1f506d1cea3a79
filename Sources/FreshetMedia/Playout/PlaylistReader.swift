import CFFmpeg
import FreshetCore

/// Why an input gives nothing now, although more will come.
struct InputPause {
    /// Why nothing can be played; `nil` while the input has only read far enough ahead.
    var problem: String?

    /// When to read again.
    var interval: Nanoseconds { problem == nil ? .milliseconds(250) : .seconds(1) }
}

/// Plays the entries of playlists and folders in turn, and again, as one stream.
///
/// An entry that cannot be played is skipped with a notice, and the list then ends with a failure.
final class PlaylistReader: FrameReader {
    /// What was sent before the list.
    struct Past {
        var played = Nanoseconds.zero
        /// Where its timestamps end, in ticks of 27 MHz.
        var clock: Int64?
    }

    /// Set when ``next()`` has given `nil` and the list has not ended.
    private(set) var pause: InputPause?
    private let opener: InputOpener
    private let walk: PlaylistWalk
    private let playedBefore: Nanoseconds
    private var joiner: EntryJoiner
    private var reader: FrameReader?
    /// What has ended the list; thrown when the events before it are given.
    private var failure: StageError?
    /// `nil` is for ever.
    private var passesLeft: Int?
    private var passHasFrames = false
    /// The codec of the last video, which pictures are encoded in.
    private var videoCodec: AVCodecID?
    private var hasLookedAhead = false
    private var stills = StillCache()
    /// When the entry that is read ends, by its stated length.
    private var statedEnd = Nanoseconds.zero

    /// A reader of the members of `walk` for `rounds`; `nil` is for ever.
    init(_ walk: PlaylistWalk, opener: InputOpener, rounds: Int?, after past: Past) {
        self.walk = walk
        self.opener = opener
        playedBefore = past.played
        passesLeft = rounds.map { $0 - 1 }
        joiner = EntryJoiner(continuing: past.clock, matchesAudio: !opener.options.isBackup)
    }

    private var played: Nanoseconds { playedBefore + joiner.played }

    override func next() throws(StageError) -> FrameEvent? {
        pause = nil
        while true {
            if let notice = opener.notices.popFirst() { return .notice(notice) }
            if let event = joiner.events.popFirst() {
                guard case .notice(let text) = event else { return event }
                opener.report(text)
            } else if let failure {
                throw failure
            } else if reader == nil, MediaInterrupt.isRequested || pause != nil {
                return nil
            } else {
                do throws(StageError) {
                    if reader != nil { try read() } else if try !advance() { return nil }
                } catch { failure = error }
            }
        }
    }

    private func read() throws(StageError) {
        do throws(StageError) {
            if let event = try reader?.next() {
                try joiner.append(event)
            } else {
                reader = nil
            }
        } catch {
            reader = nil
            try walk.noteFailure(error)
        }
        while let segment = walk.joinedSegments.popFirst() { begin(segment, at: statedEnd) }
        if reader == nil { try joiner.finishEntry() }
        opener.options.position?.noteRead(upTo: played)
    }

    /// Opens the next entry, begins the next pass, or pauses; false at the end.
    private func advance() throws(StageError) -> Bool {
        if opener.options.position?.isFarAhead(at: Instant(nanoseconds: SilenceTimeout.now())) == true {
            pause = InputPause()
            return true
        }
        if let entry = try walk.nextEntry() {
            do throws(StageError) { try open(entry) } catch { try walk.noteFailure(error, isAtOpening: true) }
            return true
        }
        // The notices of the pass come before its end.
        guard opener.notices.isEmpty, !MediaInterrupt.isRequested else { return true }
        if !passHasFrames, opener.waitsForMedia {
            opener.options.position?.noteRead(upTo: played)
            pause = InputPause(problem: "\(walk.name) has nothing that can be played")
        } else if !passHasFrames || passesLeft == 0 {
            try walk.finish(hasPlayed: passHasFrames)
            return false
        }
        passesLeft = passesLeft.map { $0 - 1 }
        passHasFrames = false
        walk.beginPass()
        stills.beginPass()
        return true
    }

    private func open(_ entry: PlaylistWalk.Entry) throws(StageError) {
        var early: [FrameEvent] = []
        var failure: StageError?
        let reader = try reader(of: entry)
        do { try EntryJoiner.lookAhead(in: reader, into: &early) } catch { failure = error }
        guard let format = early.lazy.compactMap(\.format).first,
            early.contains(where: \.isFrame)
        else { throw failure ?? .failure("\(entry.playing.location) has no video and no audio") }
        if case .frames = entry.content {
            videoCodec = format.tracks.first { $0.isVideo && $0.movesClock }?.codec ?? videoCodec
            if !format.tracks.contains(where: \.isAudio) { lookAheadInList(hasPicture: false) }
        }
        var playing = entry.playing
        playing.position = playing.position - .microseconds(format.medium.prerollMicroseconds)
        begin(playing, at: played)
        passHasFrames = true
        try joiner.begin(with: early)
        // The frames that came before a failure are good.
        if let failure { return try walk.noteFailure(failure) }
        self.reader = reader
    }

    private func reader(of entry: PlaylistWalk.Entry) throws(StageError) -> FrameReader {
        switch entry.content {
        case .frames(let reader): return reader
        case .picture(let picture, let microseconds):
            lookAheadInList(hasPicture: true)
            let video = try stills.video(of: picture, codec: videoCodec, isLooped: passesLeft != 0)
            return StillReader(video, microseconds: microseconds)
        }
    }

    private func begin(_ entry: PlayingEntry, at start: Nanoseconds) {
        opener.options.position?.begin(entry, at: start)
        statedEnd = start + (entry.length ?? entry.position) - entry.position
    }

    /// Players choose their tracks at the start. So a first entry without audio gets silence like the audio of the entries
    /// that follow, and a first picture gets the codec of their video.
    private func lookAheadInList(hasPicture: Bool) {
        var hasPicture = hasPicture
        if !exchange(&hasLookedAhead, with: true), joiner.firstAudio == nil {
            walk.preview { tracks in
                if tracks == nil { hasPicture = true }
                videoCodec = videoCodec ?? tracks?.first { $0.isVideo && $0.movesClock }?.codec
                let audio = tracks?.filter { $0.isAudio && $0.isKnown } ?? []
                if joiner.firstAudio == nil, !audio.isEmpty { joiner.firstAudio = audio }
                return joiner.firstAudio == nil || videoCodec == nil
            }
        }
        // A selection of streams may have left the audio out on purpose.
        guard hasPicture, joiner.firstAudio == nil, ["", "all"].contains(opener.options.streams) else {
            return
        }
        joiner.firstAudio = (try? FFmpeg.load()).flatMap(SilentFrame.usualTrack).map { [$0] }
    }
}
