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
    private var stills = StillCache()
    /// When the entry that is read ends, by its stated length.
    private var statedEnd = Nanoseconds.zero

    /// A reader of the members of `walk` for `rounds`; `nil` is for ever.
    init(_ walk: PlaylistWalk, opener: InputOpener, rounds: Int?, after past: Past) {
        self.walk = walk
        self.opener = opener
        playedBefore = past.played
        passesLeft = rounds.map { $0 - 1 }
        joiner = EntryJoiner(continuing: past.clock, tracks: ListTracks(opener.options, walk: walk))
    }

    /// The tracks of the next few entries.
    func nextTracks() -> [[MediaTrack]] {
        var found: [[MediaTrack]] = []
        _ = walk.preview().first(mediaLimit: ListAudio.trackPreviewLimit, skipsMusic: true) { item in
            found.append(item.tracks)
            return false
        }
        return found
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
        let reader = try reader(of: entry)
        let head = try EntryHead(of: reader, location: entry.playing.location)
        let format = head.format
        let place =
            walk.isSingleFile ? "the input" : "entry \(entry.playing.number) of \(entry.playing.count)"
        let summary = "\(place) is \(entry.summary(tracks: format.tracks))"
        opener.options.position?.describeInput { summary }
        var cover: StillVideo?
        if case .frames = entry.content, joiner.tracks.expect(format.tracks) {
            cover = try self.cover(of: entry)
        }
        if entry.playing.position > .zero, joiner.tracks.mode == .steady { try head.markBrokenLink() }
        var playing = entry.playing
        playing.position = playing.position - .microseconds(format.medium.prerollMicroseconds)
        begin(playing, at: played)
        passHasFrames = true
        // The clock of MPEG-TS does not begin at zero.
        let segment = opener.options.segmentLengths.map {
            PlaylistClock.Segment(milliseconds: format.medium.mayJump ? nil : $0[playing.location])
        }
        try joiner.begin(with: head, segment: segment, cover: cover, isLocal: entry.isLocal)
        // The frames that came before a failure are good.
        if let failure = head.failure { return try walk.noteFailure(failure) }
        self.reader = reader
    }

    private func reader(of entry: PlaylistWalk.Entry) throws(StageError) -> FrameReader {
        switch entry.content {
        case .frames(let reader): return reader
        case .picture(let picture, let microseconds):
            joiner.tracks.expectPicture()
            return StillReader(try video(of: picture), microseconds: microseconds)
        }
    }

    private func video(of picture: StillPicture) throws(StageError) -> StillVideo {
        try stills.video(of: picture, codec: joiner.tracks.video.codec, isLooped: passesLeft != 0)
    }

    /// What is shown during the music of `entry`: its cover art, or the cover in its folder, or a plain card.
    private func cover(of entry: PlaylistWalk.Entry) throws(StageError) -> StillVideo {
        let location = entry.playing.location
        do throws(StageError) {
            var picture = entry.coverArt.flatMap { StillPicture(coverArt: $0, of: location) }
            if picture == nil { picture = try albumCover(of: location) }
            if let picture { return try video(of: picture) }
        } catch { opener.report("\(error.message); a plain card is shown instead") }
        let video = joiner.tracks.video
        return try stills.card(like: video.latestShape ?? .usual, codec: video.codec)
    }

    private func albumCover(of location: String) throws(StageError) -> StillPicture? {
        guard MediaInput.isFile(location), let path = FolderListing.cover(beside: location),
            case .picture(let picture) = try opener.open(.init(location: path, origin: .folder), as: .frames)
                .source
        else { return nil }
        return picture
    }

    private func begin(_ entry: PlayingEntry, at start: Nanoseconds) {
        opener.options.position?.begin(entry, at: start)
        statedEnd = start + (entry.length ?? entry.position) - entry.position
    }
}
