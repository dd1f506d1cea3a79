import FreshetCore
import Glibc

/// Goes through inputs and the playlists and folders among them, and opens each entry when its turn comes.
///
/// Times are in microseconds.
final class PlaylistWalk {
    /// An entry that is open at its start.
    struct Entry {
        enum Content {
            case frames(FrameReader)
            case picture(StillPicture, microseconds: Int64)
        }

        var content: Content
        var playing: PlayingEntry
        var coverArt: [UInt8]?
        var isLocal: Bool

        /// What it is, in words, if it has `tracks`.
        func summary(tracks: [MediaTrack]) -> String {
            guard case .frames = content else { return InputSummary.text(ofPictureShownFor: playing.length) }
            return InputSummary.text(of: tracks, length: playing.length)
        }
    }

    /// A list, and how many of its members were taken.
    private struct Level {
        var list: Playlist.Member?
        var members: [Playlist.Member]
        var takenCount = 0
    }

    /// A file that has not opened. It is tried again after a minute, since the cause may have been the disk or the host.
    private struct Rejection {
        let version: FileVersion
        let notice: String
        let end = SilenceTimeout.now() + Nanoseconds.seconds(60).count
    }

    /// How long a picture is shown unless its list says so.
    private static let pictureMicroseconds: Int64 = 10_000_000

    /// What messages call the inputs.
    let name: String
    /// The segments that the current entry has gone on into, until they are taken.
    var joinedSegments: ArraySlice<PlayingEntry> = []
    /// Members that are passed over without a word.
    var skippedPaths: Set<String> = []
    private let opener: InputOpener
    private let roots: [Playlist.Member]
    private var levels: [Level]
    private var current: Playlist.Member?
    private var currentPreview: PlaylistPreview?
    /// How much is still to be skipped before the start, and how much was.
    private var toSkip: Int64
    private var skipped: Int64 = 0
    /// The files of folders that are no media.
    private var rejected = PassMemory<String, Rejection>()
    /// The entries of this pass, and how many of them have failed; the same of the last pass with a failure.
    private var counts = (failed: 0, all: 0)
    private var failedPass: (failed: Int, all: Int)?

    /// A walk through `roots` whose first pass begins at `start`.
    init(_ roots: [Playlist.Member], name: String, start: Int64, opener: InputOpener) {
        self.roots = roots
        self.name = name
        self.opener = opener
        toSkip = start
        levels = [Level(members: roots)]
    }

    /// Begins again. Lists and folders are read afresh.
    func beginPass() {
        if counts.failed > 0 { failedPass = counts }
        counts = (0, 0)
        levels = [Level(members: roots)]
        rejected.beginPass()
        opener.beginPass()
    }

    /// Throws if an entry has failed, or if the last pass has not played any.
    func finish(hasPlayed: Bool) throws(StageError) {
        if let (failed, all) = counts.failed > 0 ? counts : failedPass {
            throw .failure("\(failed) of the \(all) members of \(name) could not be played")
        }
        if !hasPlayed { throw .failure("\(name) has nothing that can be played") }
    }

    /// The next entry that opens; `nil` at the end of the pass.
    func nextEntry() throws(StageError) -> Entry? {
        while !MediaInterrupt.isRequested, let member = takeMember() {
            current = member
            currentPreview = nil
            counts.all += 1
            guard !skippedPaths.contains(member.location), isPlayable(member, mayWait: !opener.isRepeating)
            else { continue }
            do throws(StageError) {
                if let entry = try open(member) { return entry }
            } catch { try noteFailure(error, isAtOpening: true) }
        }
        guard skipped > 0, !MediaInterrupt.isRequested else { return nil }
        throw .startPastEnd(of: name, start: skipped + toSkip, length: skipped)
    }

    /// The current entry has failed. A file of a folder that does not open is no media, and no failure of the list.
    func noteFailure(_ error: StageError, isAtOpening: Bool = false) throws(StageError) {
        guard let current, !MediaInterrupt.isRequested else { return }
        let isInFolder = current.origin == .folder
        if error.kind == .usage, !isInFolder { throw error }
        let version = FileVersion(path: current.location)
        if isInFolder, isAtOpening, version == nil || access(current.location, R_OK) == 0 {
            let notice = "\(error.message); left out"
            if let version, error.kind == .failure {
                rejected.remember(Rejection(version: version, notice: notice), for: current.location)
            }
            if FolderRules.isNamedLikeMedia(current.location) { reportGap() }
            return opener.report(notice)
        }
        // The only input's failure is that of the command. A loop waits, unless its file has never played.
        let hasNeverPlayed = isAtOpening && !opener.isRepeating && !Playlist.isNamedList(current.location)
        if isSingleFile, !opener.waitsForMedia || hasNeverPlayed {
            throw error
        }
        counts.failed += 1
        reportGap()
        opener.report("\(error.message); skipped")
    }

    /// A recording lacks the current entry, or its rest.
    private func reportGap() {
        opener.options.gaps?.report(.cut, before: Instant(nanoseconds: SilenceTimeout.now()), length: .zero)
    }

    /// True while the only input plays, and is no list.
    var isSingleFile: Bool { levels.count == 1 && roots.count == 1 }

    /// A preview of the entries that follow the current one, and in a loop of those before it.
    func preview() -> PlaylistPreview {
        if let currentPreview { return currentPreview }
        let later = levels.reversed().map { $0.members[$0.takenCount...] }
        let earlier =
            opener.options.rounds == 1 ? [] : levels.map { $0.members[..<max(0, $0.takenCount - 1)] }
        let preview = PlaylistPreview((later + earlier).joined(), opener: opener)
        currentPreview = preview
        return preview
    }

    private func takeMember() -> Playlist.Member? {
        while let level = levels.last, level.takenCount == level.members.count { levels.removeLast() }
        guard let level = levels.last else { return nil }
        levels[levels.count - 1].takenCount += 1
        return level.members[level.takenCount].inheriting(from: level.list)
    }

    /// False for what a folder has that is not to be opened now. If it `mayWait`, a file that has just been written is
    /// watched.
    private func isPlayable(_ member: Playlist.Member, mayWait: Bool) -> Bool {
        let path = member.location
        guard member.origin == .folder, !FolderListing.isFolder(path) else { return true }
        guard let version = FileVersion(path: path) else {
            let absence = path.contains("\u{FFFD}") ? "has a name that is not UTF-8" : "is gone"
            opener.report("\(path) \(FileBytes.exists(path) ? "is no regular file" : absence); left out")
            return false
        }
        if let known = rejected.recall(path), known.version == version, SilenceTimeout.now() < known.end {
            opener.report(known.notice)
            return false
        }
        guard opener.options.fileRule.allows(path, for: .input) else { return true }
        let isFinished = mayWait ? FileActivity.awaitFinish(of: path) : FileActivity(path: path) == .finished
        if isFinished, !FolderListing.hasPartialName(path) { return true }
        opener.report("\(path) is still being written; left out")
        if member.location == current?.location, FolderRules.isNamedLikeMedia(path) { reportGap() }
        return false
    }

    /// `nil` for a list, which is entered, and for an entry that ends before the start.
    private func open(_ member: Playlist.Member) throws(StageError) -> Entry? {
        var start = min(member.start + toSkip, member.stop ?? .max)
        let openNext: SegmentChain.Opener? =
            member.stop == nil ? { [weak self] in self?.takeSegment(after: $0) } : nil
        let opened = try opener.open(member, as: .frames, start: start, openNextSegment: openNext)
        var length = opened.lengthMicroseconds
        var content: Entry.Content?
        switch opened.source {
        case .list(let members):
            try enter(member, members: members, notices: opened.notices)
            return nil
        case .frames(let reader):
            content = .frames(member.stop.map { FrameLimit(reader, microseconds: $0 - start) } ?? reader)
        case .picture(let picture):
            let shown = member.statedLength ?? PlaylistWalk.pictureMicroseconds
            length = shown
            if start < shown {
                content = .picture(picture, microseconds: min(shown, member.stop ?? shown) - start)
            }
        case .pastEnd, .stream: break
        }
        if let content, start != member.stop {
            toSkip = 0
            skipped = 0
            return Entry(
                content: content, playing: playing(member, at: start, length: length),
                coverArt: opened.coverArt, isLocal: opened.isLocal)
        }
        if content == nil { start = min(start, length ?? 0) }
        guard start > member.start else {
            throw .failure("the start-time of \(member.location) is past its end")
        }
        skipped += start - member.start
        toSkip -= start - member.start
        return nil
    }

    private func enter(_ list: Playlist.Member, members: [Playlist.Member], notices: [String])
        throws(StageError)
    {
        try Playlist.checkNesting(of: list, in: levels.compactMap(\.list))
        for notice in notices { opener.report(notice) }
        if list.hasRange {
            opener.report("start-time and stop-time have no effect on the playlist \(list.location)")
        }
        counts.all -= 1
        levels.append(Level(list: list, members: members))
    }

    /// Takes the next member if it is a file that continues the transport stream with `index`.
    private func takeSegment(after index: TransportStreamIndex) -> TransportStreamInput? {
        guard let level = levels.last, level.takenCount < level.members.count else { return nil }
        let member = level.members[level.takenCount]
        guard !member.hasRange, MediaInput.isMediaFile(member.location),
            isPlayable(member, mayWait: !opener.isRepeating),
            case .stream(let input)? = try? opener.open(member, as: .packets).source,
            input.index?.continues(index) == true
        else { return nil }
        current = takeMember()
        counts.all += 1
        joinedSegments.append(playing(member, at: 0, length: input.index?.lengthMicroseconds))
        return input
    }

    private func playing(_ member: Playlist.Member, at start: Int64, length: Int64?) -> PlayingEntry {
        var entry = PlayingEntry(location: member.location)
        entry.number = levels.last?.takenCount ?? 1
        entry.count = levels.last?.members.count ?? 1
        entry.position = .microseconds(start)
        entry.length = length.map { .microseconds($0) }
        return entry
    }
}

extension StageError {
    /// The refusal of a `start` beyond the `length` of the input `name`, both in microseconds.
    static func startPastEnd(of name: String, start: Int64, length: Int64) -> StageError {
        let tenths = (length + 50_000) / 100_000
        let clock = Nanoseconds.microseconds(tenths * 100_000).clockText
        return .usage(
            "the start at \(Nanoseconds.microseconds(start).clockText) is past the end of \(name), "
                + "whose length is \(clock) (\(tenths / 10).\(tenths % 10) s)")
    }
}
