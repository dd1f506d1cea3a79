import FreshetCore
package import FreshetEngine
import FreshetGateway
import FreshetMedia

/// What `freshet token` needs of a service file: its channels' names, which of them are closed, and their links.
///
/// The file is not checked further, since its relative paths start at the service's working directory.
package struct ServiceLinks {
    /// What a stream's name stands for in the service.
    package struct Stream: Equatable {
        /// The name that its tokens are made for. A closed channel's tree takes the tokens of the channel.
        package var name: String
        /// False when the file and its lists have no such channel or tree.
        package var isKnown = true
        /// True when viewers need a token for its HTTP outputs.
        package var isClosed: Bool
        /// False when it is only a tree.
        package var hasPage = true
    }

    private let path: String
    private let root: JSON5Value
    private let isClosed: Bool
    private let baseURL: String
    private let listen: ListenAddress
    private var channels: [JSON5Member]
    private var closedByAPI: Set<String> = []
    /// Where the state file is by default; `nil` until the saved changes have been read.
    private var defaultStatePath: String?

    /// Reads `text`, the service file at `path`.
    package init(_ text: String, path: String) throws(PipelineError) {
        self.path = path
        root = try JSON5Parser.value(of: text, file: path)
        guard ServiceConfiguration.isServiceFile(text) else {
            throw .usage("token: \(path) is not a service file")
        }
        var settings = try Settings(root, of: "a service file", declared: .service)
        isClosed = try settings.choice("access") == Access.token
        let isSecure = settings.take("tls") != nil
        channels = root["channels"]?.members ?? []
        listen = try HTTPSettings.address(in: &settings, isSecure: isSecure)
        let ownURL = listen.reachableURL
        baseURL = try settings.value("public-url", ServiceConfiguration.baseURL) ?? ownURL
    }

    /// Applies the API's changes of the service that has its state in `folder`.
    package mutating func applySavedChanges(in folder: String) throws(PipelineError) {
        let usual = StateFile.defaultPath(ofServiceFile: path, listen: listen, in: folder)
        defaultStatePath = usual
        let given = root["api"]?["state-file"]?.scalarText ?? "true"
        if given == "false" { return }
        // The unit's working directory is its state folder.
        let candidates = given == "true" ? [usual] : [given, folder + "/" + given]
        guard let path = candidates.first(where: MediaInput.isFile) else { return }
        var saved = try StateFile(path: path).read(isOwner: false)
        _ = saved.follow(Dictionary(channels.map { ($0.name, $0.value) }) { first, _ in first })
        for change in saved.all {
            channels.removeAll { $0.name == change.name }
            guard let settings = change.settings(over: root["channels"]?[change.name]) else { continue }
            channels.append(JSON5Member(name: change.name, location: settings.location, value: settings))
        }
        for (index, channel) in channels.enumerated() {
            channels[index].value = saved.protection(of: channel.name)
                .applied(to: ChannelDefinition.expanded(channel.value))
        }
        closedByAPI = Set(saved.records.filter(\.requiresToken).map(\.name))
    }

    /// True when the file closes the service, a channel or a list, or has `rewind`. The service then has a key.
    package var usesTokens: Bool {
        isClosed || (channels.map(\.value) + (root["import"]?.items ?? [])).contains(where: isClosed)
            || channels.contains { $0.value.hasAny(of: ["rewind"]) }
    }

    /// The stream called `name`: a channel, or else a channel's tree.
    package func stream(_ name: String) -> Stream {
        let channel = channels.first { $0.name == name } ?? channels.first { tree(of: $0) == name }
        if let channel {
            guard channel.name == name || isClosed(channel.value) else {
                return Stream(name: name, isClosed: false, hasPage: false)
            }
            return Stream(
                name: channel.name, isClosed: isClosed(channel.value),
                hasPage: channel.value["http"]?.scalarText != "false")
        }
        var lists = root["import"].flatMap { try? ImportedChannels($0, ofServiceFile: path, taken: []) }
        if let defaultStatePath { lists?.keepNames(ofStateFile: defaultStatePath, reserving: closedByAPI) }
        if let entry = lists?[name] {
            let isClosedByList = entry.access.map { $0 == .token } ?? isClosed
            return Stream(name: name, isClosed: isClosedByList || closedByAPI.contains(name))
        }
        // A pipeline may open a tree of any name.
        let mayBeTree = channels.contains { $0.value["pipeline"] != nil && !isClosed($0.value) }
        return Stream(name: name, isKnown: mayBeTree, isClosed: isClosed, hasPage: isClosed || !mayBeTree)
    }

    /// The URL of the page of `stream` for the holder of `token`.
    package func link(to stream: Stream, token: String) -> String {
        "\(baseURL)\(PercentText.encode(stream.name))/?token=\(token)"
    }

    private func isClosed(_ channel: JSON5Value) -> Bool {
        channel["access"]?.scalarText.flatMap(Access.init).map { $0 == .token } ?? isClosed
    }

    private func tree(of channel: JSON5Member) -> String? {
        (channel.value["tree"] ?? channel.value["name"])?.scalarText
    }
}
