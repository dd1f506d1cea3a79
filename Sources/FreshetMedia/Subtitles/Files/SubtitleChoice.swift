/// Which subtitles of a film become DVB subtitles.
package enum SubtitleChoice: Equatable, Sendable {
    /// None. The tracks stay as they are.
    case off
    /// Its own tracks, and the files beside it.
    case auto
    /// This file alone.
    case file(String)

    /// The choice that `text` is: auto, off, or a path.
    package init(_ text: String) { self = ["auto": .auto, "off": .off][text] ?? .file(text) }

    /// The path of a file that is named.
    package var path: String? { if case .file(let path) = self { path } else { nil } }
}
