import FreshetCore
package import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetTrust

/// A service file, read and checked.
package struct ServiceConfiguration: Sendable {
    /// Returns the text of the file at a path.
    package typealias FileReader = @Sendable (String) throws(PipelineError) -> String

    /// The most channels of a service.
    static let channelLimit = 4096
    static let channelLimitText = "a service has at most \(channelLimit) channels"

    let listen: ListenAddress
    /// The most threads for the channels' network loops; `nil`: by the number of processors.
    let threadCount: Int?
    let publish: PublishSettings
    /// The most HTTP clients of all channels together.
    let clientLimit: Int
    let http: HTTPSettings
    let sites: SiteSettings
    /// Where each member of the file stands.
    private let locations: [String: SourceLocation]
    /// What stands before the paths in `/channels.m3u`; `nil`: the request's `Host`.
    let publicURL: String?
    /// The most channels whose video is transcoded for browsers at once.
    let browserTranscodeLimit: Int
    /// Whether the service, and each channel without a setting of its own, needs a token.
    let access: Access
    /// The public key of the service whose viewers this one admits too, as the gateway of their site.
    let tokenSigner: SignerKey?
    /// Reads the pipeline files of its channels.
    let read: FileReader
    let logFormat: ServiceLog.Format
    let logLevel: ServiceLog.Level
    /// The command for events of channels that have none of their own.
    let hook: String?
    /// How long a hook may run; zero for no limit, `nil` for the defaults.
    let hookTimeout: Nanoseconds?
    /// The token that the API needs for changes; empty when it allows none.
    private(set) var token = ""
    /// The file that keeps the API's changes; `nil` when they are not saved.
    private(set) var statePath: String?
    /// Where that file is by default. The path stands for this service file.
    let defaultStatePath: String
    /// The service file, as it was named.
    let path: String
    /// What the API may read and write.
    private(set) var folders = FolderRule(folders: [])
    private(set) var udpxy: GroupProxy?
    private(set) var channels: [ChannelDefinition] = []
    var imports = ImportedChannels()

    /// True when `text` is a service file rather than a pipeline file.
    package static func isServiceFile(_ text: String) -> Bool {
        guard let root = try? JSON5Parser.parse(text, file: ""), root["stages"] == nil else { return false }
        return ["channels", "listen", "udpxy", "api", "import", "publish", "access", "sites"].contains {
            root[$0] != nil
        }
    }

    /// Reads the service file at `path`, and the pipeline files that it names, by `read`.
    package init(path: String, read: @escaping FileReader) throws(PipelineError) {
        self.path = path
        let root = try JSON5Parser.value(of: try read(path), file: path)
        var settings = try Settings(root, of: "a service file", declared: .service)
        var locations = Dictionary(settings.members.map { ($0.name, $0.value.location) }) { first, _ in first
        }
        locations[""] = root.location
        self.locations = locations
        let http = try HTTPSettings(&settings)
        self.http = http
        listen = try HTTPSettings.address(in: &settings, isSecure: http.identity != nil)
        threadCount = try settings.integer("threads", in: 1...256)
        publish = try PublishSettings(settings.take("publish"))
        clientLimit = try settings.integer("clients", in: 1...50_000) ?? 1000
        tokenSigner = try settings.value("token-signer") { text throws(StageError) in
            do { return try SignerKey(text) } catch {
                throw .usage(
                    "token-signer is not a public key; copy it whole from the log of the first service")
            }
        }
        self.read = read
        publicURL = try settings.value("public-url", ServiceConfiguration.baseURL)
        sites = try SiteSettings(
            &settings, isSecure: http.identity != nil || publicURL?.lowercased().hasPrefix("https") == true)
        browserTranscodeLimit = try settings.integer("browser-transcodes", in: 0...1000) ?? 1
        access = try settings.choice("access") ?? .open
        logFormat = try settings.choice("log") ?? .text
        logLevel = try settings.choice("log-level") ?? .info
        hook = try settings.text("hook")?.text
        hookTimeout =
            if case .duration(let duration)? = try settings.value("hook-timeout", as: .seconds) {
                duration
            } else {
                nil
            }
        let (api, proxy, list) = (settings.take("api"), settings.take("udpxy"), settings.take("channels"))
        let lists = settings.take("import")
        try settings.finish()
        defaultStatePath = StateFile.defaultPath(ofServiceFile: path, listen: listen)
        statePath = defaultStatePath
        try readAPI(api)
        if let proxy { udpxy = try GroupProxy(proxy) }
        if let list { try readChannels(list) }
        if let lists {
            imports = try ImportedChannels(lists, ofServiceFile: path, taken: Set(channels.map(\.name)))
            if access == .token || imports.closedCount > 0 {
                imports.keepNames(ofStateFile: defaultStatePath)
            }
        }
        folders.limits.addSecrets(ofServiceFile: path, channels: channels + imports.samples)
        folders.limits.secrets.formUnion(imports.paths)
        folders.limits.secrets.formUnion(http.paths)
        folders.limits.stagedSecrets.formUnion([StateFile.defaultStem, statePath].compactMap { $0 })
        imports.protect(secretsOf: folders.limits)
    }

    /// A `public-url`, with a slash at its end.
    static func baseURL(_ text: String) throws(StageError) -> String {
        guard ["http", "https"].contains(URLParts.scheme(of: text)), text.utf8.allSatisfy({ $0 > 0x20 })
        else {
            throw .usage("public-url must be an http:// or https:// URL, not '\(text)'")
        }
        return text.hasSuffix("/") ? text : text + "/"
    }

    private mutating func readAPI(_ value: JSON5Value?) throws(PipelineError) {
        var (given, file): (Setting?, Setting?)
        if let value {
            var settings = try Settings(value, of: "api", declared: .api)
            (given, file) = (try settings.text("token"), try settings.text("token-file"))
            folders = try FolderRule(try settings.texts("folders"))
            if let file { folders.limits.secrets.insert(file.text) }
            if let state = try settings.textOrFlag("state-file"), state.text != "true" {
                statePath = state.text == "false" ? nil : state.text
            }
            try settings.finish()
        }
        do { token = try Token.find("api-token", given: [given?.text ?? ""], file: file?.text ?? "") } catch {
            throw PipelineError(error, at: (file ?? given)?.location)
        }
    }

    private mutating func readChannels(_ value: JSON5Value) throws(PipelineError) {
        let members = try Settings(value, of: "channels").members
        if members.count > ServiceConfiguration.channelLimit {
            throw .usage(ServiceConfiguration.channelLimitText, at: value.location)
        }
        var writers: [String: String] = [:]
        for member in members {
            let channel = try ChannelDefinition(
                member.name, at: member.location, member.value, from: .file(read))
            try publish.check(channel)
            try channel.claimFiles(in: &writers)
            channels.append(channel)
        }
    }

    /// The settings that their declarations leave to a restart, each with its value.
    var restartSettings: [(name: String, value: String)] {
        [SettingDeclaration].ofService.compactMap { name, declaration in
            guard case .restart(let value) = declaration.reload else { return nil }
            return (name, value(self))
        }
    }

    /// Throws when this file differs from the `running` one in what a reload cannot change.
    func checkReload(of running: ServiceConfiguration) throws(PipelineError) {
        for (own, other) in zip(restartSettings, running.restartSettings) where own.value != other.value {
            throw .usage(
                "\(own.name) cannot change in a reload; restart the service",
                at: locations[String(own.name.prefix { $0 != "." })] ?? locations[""])
        }
    }

    /// The state file, in a form that is the same for every user. The default's name also names the rewind folder.
    var stateIdentity: String {
        let name = defaultStatePath.split(separator: "/").last ?? ""
        return "\(name) \(statePath == defaultStatePath ? "true" : statePath ?? "false")"
    }

    /// The folders that the file's channels play.
    package var inputFolders: [String] { channels.flatMap(\.plan.pipeline.inputFolders) }

    /// What cannot run as it is, for `freshet check`. It looks at files and looks up names.
    package var warnings: [String] {
        var warnings = PipelineWarnings()
        warnings.add(server: listen, of: "the service")
        warnings.add(rtmp: publish.rtmp, srt: publish.srt, of: "the service")
        for channel in channels { warnings.add(channel.plan.pipeline, of: "channel \(channel.name)") }
        for channel in imports.samples {
            warnings.add(channel.plan.pipeline, of: "\(channel.value.location)")
        }
        let isSRTOpen = publish.srt.map { $0.host?.isLoopback != true } ?? false
        let exposure =
            isSRTOpen && listen.isLoopback && publish.srtOptions.passphrase == nil
                && access == .open
            ? [
                "the service: HTTP is for this host only, but any host can read its channels by SRT; set srt-passphrase"
            ]
            : []
        return RunningService.warnings(about: self) + warnings.lines + exposure + accessWarnings
            + peerWarnings
            + ShowWarnings.ofCertificate(of: self) + imports.notices
    }

    /// Why the pages of a channel with `peers` would not forward. A trusted proxy may add the TLS.
    var peerWarnings: [String] {
        let isPlain = !listen.isSecure && !listen.isLoopback && http.proxies.isEmpty
        guard isPlain else { return [] }
        return channels.filter(\.plan.hasPeers).map { "channel \($0.name): \(PeerSettings.plainHTTPWarning)" }
    }

    /// The channels and their stages, for `freshet check`.
    package var diagram: String {
        let total = channels.count + imports.channels.count
        let count = total == 1 ? "1 channel" : "\(total) channels"
        let imported = imports.channels.map {
            "\($0.name): \(Redaction.location($0.source)), from \($0.location.file):\($0.location.line)"
        }
        let head = "\(count) at \(listen.summary(port: listen.port))"
        let ports = [("RTMP", publish.rtmp), ("SRT", publish.srt)].compactMap { name, address in
            address.map { "\(name) publishers at \($0)" }
        }
        return ([head] + ports + channels.map { "\($0.name): \($0.shownStages)" } + imported).joined(
            separator: "\n")
    }
}
