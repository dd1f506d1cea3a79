import FreshetCore

/// Looks at the other entries of a list before they play, since players choose their tracks at the start.
///
/// It opens only local files, and only as far as a question needs.
final class PlaylistPreview {
    /// What an entry is.
    enum Item {
        case picture
        case media([MediaTrack])
        /// A URL, a playlist, or all that is past a limit.
        case unknown

        /// Its video; cover art is none.
        var video: MediaTrack? { tracks.first(where: \.isMovingPicture) }
        /// Its audio tracks that have begun.
        var audio: [MediaTrack] { tracks.filter { $0.isAudio && $0.isKnown } }
        var tracks: [MediaTrack] { if case .media(let tracks) = self { tracks } else { [] } }
    }

    /// So many files with video or audio are opened for most questions.
    static let mediaLimit = 16
    /// So many members are looked at, of which many may be pictures, music or no media.
    private static let memberLimit = 1000

    private let opener: InputOpener
    /// In the order of playing, with the folders around each. A folder is replaced by its members when it is reached.
    private var members: [(member: Playlist.Member, depth: Int)]
    /// What the members that were opened are, by location; `nil` for no media.
    private var items: [String: Item?] = [:]
    private var folderCount = 0

    /// A preview of `members`.
    init(_ members: some Sequence<Playlist.Member>, opener: InputOpener) {
        self.members = members.prefix(PlaylistPreview.memberLimit + 1).map { ($0, 0) }
        self.opener = opener
    }

    /// The first of the entries that `isWanted`. With `skipsMusic`, files that are named like music are passed over.
    func first(
        mediaLimit: Int = PlaylistPreview.mediaLimit, skipsMusic: Bool = false, where isWanted: (Item) -> Bool
    ) -> Item? {
        var index = 0
        var mediaCount = 0
        while index < members.count, !MediaInterrupt.isRequested {
            guard index < PlaylistPreview.memberLimit, mediaCount < mediaLimit else {
                return isWanted(.unknown) ? .unknown : nil
            }
            if enterFolder(at: index) { continue }
            let member = members[index].member
            index += 1
            if skipsMusic, FolderRules.isMusic(member.location) { continue }
            guard let item = item(of: member) else { continue }
            if isWanted(item) { return item }
            if case .media = item { mediaCount += 1 }
        }
        return nil
    }

    /// Replaces the member at `index` by its own members, if it is a folder that may be entered.
    private func enterFolder(at index: Int) -> Bool {
        let (member, depth) = members[index]
        guard depth < Playlist.depthLimit, folderCount < PlaylistPreview.memberLimit,
            FolderListing.isFolder(member.location)
        else { return false }
        folderCount += 1
        let inner = (try? opener.open(member, as: .frames).members) ?? []
        members.replaceSubrange(
            index...index, with: inner.prefix(PlaylistPreview.memberLimit + 1).map { ($0, depth + 1) })
        members.removeLast(max(0, members.count - PlaylistPreview.memberLimit - 1))
        return true
    }

    private func item(of member: Playlist.Member) -> Item? {
        if let known = items[member.location] { return known }
        var item: Item?
        if MediaInput.isMediaFile(member.location) {
            switch try? opener.open(member, as: .frames, isPreview: true).source {
            case .picture: item = .picture
            case .frames(let reader): item = (try? reader.next()?.format).map { .media($0.tracks) }
            default: break
            }
        } else if member.origin != .folder {
            item = .unknown
        }
        items.updateValue(item, forKey: member.location)
        return item
    }
}
