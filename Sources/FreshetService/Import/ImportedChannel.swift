import FreshetCore
import FreshetEngine
import FreshetMedia

/// An entry of an imported list. It is small; its ``ChannelDefinition`` is made when it is needed.
struct ImportedChannel: Sendable {
    /// Until it has a name, errors call it this.
    var name = "import"
    var title: String
    var labels: ChannelLabels
    /// Its `#EXTINF` line. It is made once, and all downloads of `/channels.m3u` share it.
    var playlistLine = ""
    let source: String
    let program: UInt16?
    /// Its line in the list.
    let location: SourceLocation
    /// The service file's settings for it.
    var settings: [JSON5Member] = []
    /// The value of `access` among them, or `token` if the API has closed it.
    var access: Access?
    /// Keeps it in its list's folder.
    let files: FileRule.Shared

    /// The channel. The list's texts become values only, so none of their characters has a meaning.
    func definition() throws(PipelineError) -> ChannelDefinition {
        let texts =
            [("source", source), ("title", title), ("streams", program.map { "p:\($0)" } ?? "")]
            + ChannelLabels.names.map { ($0.setting, labels[$0.setting]) }
        let own = texts.filter { !$0.1.isEmpty }.map { name, text in
            JSON5Member(
                name: name, location: location, value: .init(content: .string(text), location: location))
        }
        var value = JSON5Value(content: .object(own + settings), location: location)
        if access == .token {
            value.set("access", to: JSON5Value(content: .string(Access.token.rawValue), location: location))
        }
        return try ChannelDefinition(name, at: location, value, from: .list(files))
    }

    /// `message` without the credentials of its source.
    func redacted(_ message: String) -> String { Redaction([], locations: [source]).message(message) }
}
