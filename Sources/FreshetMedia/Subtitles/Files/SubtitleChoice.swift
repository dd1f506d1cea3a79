/// Which subtitles of a film become DVB subtitles.
package enum SubtitleChoice: Equatable, Sendable {
    /// None. The tracks stay as they are.
    case off
    /// Its own tracks, and the files beside it.
    case auto
    /// This file alone.
    case file(String)

    /// Why a ``file(_:)`` does not go with several films.
    static let needsOneFilm =
        "a file of subtitles needs one film as input; with a list or a folder, put film.srt beside each film"

    /// The choice that `text` is: auto, off, or a path.
    package init(_ text: String) { self = ["auto": .auto, "off": .off][text] ?? .file(text) }

    /// The path of a file that is named.
    package var path: String? { if case .file(let path) = self { path } else { nil } }

    /// Why it cannot be used with `inputs`, as far as that shows without opening them.
    package func problem(with inputs: [String]) -> String? {
        guard path != nil else { return nil }
        let hasSeveral =
            inputs.count > 1 || inputs.contains { FolderListing.isFolder($0) || Playlist.isNamedList($0) }
        return hasSeveral ? SubtitleChoice.needsOneFilm : nil
    }
}
