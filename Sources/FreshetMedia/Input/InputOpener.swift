import FreshetCore

/// Opens the inputs of a command: a single one as it is, and several, a playlist, a folder or a loop as one stream.
///
/// It remembers from pass to pass what each playlist has had, and what was reported.
final class InputOpener {
    let options: MediaInput.Options
    /// What is to be told, until it is taken.
    var notices: ArraySlice<String> = []
    /// True from the second pass of a loop on.
    private(set) var isRepeating = false
    private var roots: [Playlist.Member] = []
    /// What was opened to see what it is, until its turn comes.
    private var early: [String: OpenedInput] = [:]
    /// The last whole version of each playlist.
    private var lists = PassMemory<String, OpenedInput>()
    private var reported = PassMemory<String, Void>()
    private var subtitleFinder = SubtitleFinder()

    private static let subtitlesNeedOneFilm = StageError.usage(SubtitleChoice.needsOneFilm)

    /// Checks `options`; opens nothing.
    init(_ options: MediaInput.Options) throws(StageError) {
        self.options = options
        let locations = [options.location] + options.furtherLocations
        if locations.contains("") { throw .usage("no input given; name a file, - or a URL") }
        if let rounds = options.rounds, rounds < 1 {
            throw .usage("an input is played at least once, not \(rounds) times")
        }
        let isPublished = options.publishPoint?.location == options.location
        if options.subtitles.path != nil, isPublished || locations.count > 1 {
            throw InputOpener.subtitlesNeedOneFilm
        }
        if isPublished { return }
        for location in locations { try MediaOpener(options, location: location, as: .frames).checkRule() }
        try options.trust.checkFile()
        for location in locations {
            var member = Playlist.Member(location: location)
            if ["http", "https", "rtsp", "rtsps"].contains(MediaOpener.scheme(of: location) ?? "") {
                member.location = try member.headers.take(from: location)
            }
            roots.append(member)
        }
        guard roots.count > 1 else { return }
        // A shell's wildcard names them too.
        if roots.contains(where: { !FolderListing.describesRecording($0.location) }) {
            roots.removeAll { FolderListing.describesRecording($0.location) }
        }
        if locations.contains("-") { throw .usage("standard input cannot be one of several inputs") }
        // A typing error is told now, not when its turn has come.
        for location in locations where MediaOpener.scheme(of: location) == nil && options.formatName.isEmpty
        {
            if !FileBytes.exists(location) {
                throw .failure("cannot open \(location): \(FileBytes.errorText())")
            }
        }
    }

    /// True for a loop that waits while nothing can be played. A backup has its own way to try again.
    var waitsForMedia: Bool { options.rounds == nil && !options.isBackup }

    /// Opens the inputs: a transport stream or frames.
    func open() throws(StageError) -> OpenedInput {
        if let point = options.publishPoint, roots.isEmpty {
            var opened = try MediaOpener(options, location: point.location, as: form).open(point)
            opened.delivery = options.isLive == false ? .stored : .realTime
            return opened
        }
        return try open(
            start: options.start.count / 1000, rounds: options.rounds, after: .init(), mayWait: waitsForMedia)
    }

    /// Opens the inputs for the remaining `rounds` of a loop, whose passes so far were a transport stream.
    func reopen(rounds: Int?, after past: PlaylistReader.Past) throws(StageError) -> OpenedInput {
        beginPass()
        return try open(start: 0, rounds: rounds, after: past, mayWait: false)
    }

    /// True when `input` is the only input, and its file has not changed.
    func isUnchanged(_ input: TransportStreamInput) -> Bool {
        roots[0].location == "-"
            || input.version != nil && FileVersion(path: roots[0].location) == input.version
    }

    func beginPass() {
        isRepeating = true
        lists.beginPass()
        reported.beginPass()
        subtitleFinder.beginPass()
        early = [:]
    }

    /// Adds `notice` to ``notices``, unless this pass or the last one has had it.
    func report(_ notice: String) {
        if reported.recall(notice) == nil { notices.append(notice) }
        reported.remember((), for: notice)
    }

    /// Opens `member` at `start`, in microseconds. A playlist that cannot be read whole is given as it was before.
    /// What a preview lacks is no gap.
    func open(
        _ member: Playlist.Member, as form: MediaOpener.Form, start: Int64 = 0, isPreview: Bool = false,
        openNextSegment: SegmentChain.Opener? = nil
    ) throws(StageError) -> OpenedInput {
        if let opened = early.removeValue(forKey: member.location) { return opened }
        let former = lists.recall(member.location)
        if let former, former.listState == .readOnce { return former }
        let kept = "the playlist stays as it was"
        let opened: OpenedInput
        do {
            var options = options
            if isPreview { options.gaps = nil }
            opened = try openWithSubtitles(
                member, options, as: form, start: start, openNextSegment: openNextSegment)
        } catch {
            guard let former, error.kind == .failure else { throw error }
            report("\(error.message); \(kept)")
            return former
        }
        guard let members = opened.members, opened.listState != .folder else { return opened }
        if let former, opened.listState == .halfWritten {
            report("\(member.location) is open for writing, or its last entry is cut short; \(kept)")
            return former
        }
        if let former, opened.listState == .recent, members.count < former.members?.count ?? 0 {
            return former
        }
        lists.remember(opened, for: member.location)
        return opened
    }

    private func openWithSubtitles(
        _ member: Playlist.Member, _ options: MediaInput.Options, as form: MediaOpener.Form, start: Int64,
        openNextSegment: SegmentChain.Opener?
    ) throws(StageError) -> OpenedInput {
        var options = options
        options.isListed = roots.count > 1 || member.location != roots.first?.location
        switch options.subtitles {
        case .off: break
        case .auto: options.subtitleFiles = subtitleFinder.files(beside: member.location)
        case .file(let path): options.subtitleFiles = [SubtitleFile(named: path)]
        }
        // A segment that continues another is not opened as a film, and would lose its subtitles.
        if form == .packets, !options.subtitleFiles.isEmpty {
            throw .failure("\(member.location) has subtitles")
        }
        var opened = try MediaOpener.open(
            member, options, as: form, start: start, openNextSegment: openNextSegment)
        guard let first = options.subtitleFiles.first else { return opened }
        switch opened.source {
        case .frames(let reader):
            let files = try options.selection.selectedFiles(after: reader.subtitleCount, FFmpeg.load())
            opened.source = .frames(
                try SubtitleFileReader(
                    reader, files: files, startMicroseconds: start, rule: options.fileRule,
                    isStrict: !isRepeating))
        case .stream:
            report("\(member.location) is MPEG-TS, so \(first.path) is sent only if --subtitles names it")
        case .list, .picture: if first.isNamed { throw InputOpener.subtitlesNeedOneFilm }
        case .pastEnd: break
        }
        return opened
    }

    private var form: MediaOpener.Form { options.isDemuxed || options.subtitles.path != nil ? .frames : .any }

    /// A playlist of one entry is played like that entry, which may be a live source or a multiplex. With `mayWait`, a
    /// playlist that leads to nothing yet is no failure.
    private func open(start: Int64, rounds: Int?, after past: PlaylistReader.Past, mayWait: Bool)
        throws(StageError)
        -> OpenedInput
    {
        func play(_ members: [Playlist.Member]) -> OpenedInput {
            let name = roots.count > 1 ? "the list of inputs" : MediaOpener.name(of: roots[0].location)
            let walk = PlaylistWalk(roots, name: name, start: start, opener: self)
            let isLocal = members.allSatisfy { $0.origin == .folder || MediaOpener.isStored($0.location) }
            let reader = PlaylistReader(walk, opener: self, rounds: rounds, after: past)
            return OpenedInput(source: .frames(reader), isFinite: isLocal, isLocal: isLocal)
        }
        guard roots.count == 1 else { return play(roots) }
        var member = roots[0]
        var parents: [Playlist.Member] = []
        while true {
            let opened: OpenedInput
            do { opened = try open(member, as: form, start: start) } catch {
                guard mayWait, error.kind == .failure,
                    !parents.isEmpty || Playlist.isNamedList(member.location)
                else { throw error }
                return play([])
            }
            let name = MediaOpener.name(of: member.location)
            switch opened.source {
            case .pastEnd: throw .startPastEnd(of: name, start: start, length: opened.lengthMicroseconds ?? 0)
            case .list(let members):
                early[member.location] = opened
                guard members.count == 1, !members[0].hasRange, opened.listState != .folder else {
                    return play(members)
                }
                try Playlist.checkNesting(of: member, in: parents)
                for notice in opened.notices { report(notice) }
                parents.append(member)
                member = members[0].inheriting(from: member)
                continue
            case .picture: break
            case _ where options.rounds == 1: return opened
            case _ where !opened.isLocal:
                if isRepeating { return play([member]) }
                throw .usage("\(name) cannot be played more than once: only files and playlists can")
            case .stream: return opened
            case .frames: break
            }
            early[member.location] = opened
            return play([])
        }
    }
}
