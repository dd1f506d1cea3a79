internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The parameters for storing and serving, read.
struct CacheOptions {
    /// What a member that serves without a folder keeps.
    private static let temporaryKeep = Nanoseconds.seconds(30)
    private static let leastByteCount = 4_000_000

    /// Empty for none.
    var folder = ""
    /// That of the stage which reads the parameters.
    let fileRule: FileRule
    /// Where a channel learns how the cache is doing.
    private(set) var health: StageHealth?
    var limits = PacketStore.Limits()
    /// In a channel, whether its viewers need a token.
    private(set) var isClosed: Bool?
    /// Where the feed listens.
    var address: SocketAddress?
    /// No host was given, so the feed listens for IPv4 and IPv6.
    var servesBothVersions = false
    /// In bits a second; `nil` for the default.
    var serveRate: Int?
    var linger = Nanoseconds.zero

    /// Those of a stage that only stores.
    static let storeParameters = [
        StageParameter(
            "keep", .seconds, default: "", "how much of the stream the cache keeps; default 30min"
        ).declaring(.retentionLimit),
        StageParameter("cache-size", .text, default: "2G", "the most disk space that the cache takes"),
    ]

    static let rateParameter = StageParameter(
        "serve-rate", .bitRate, default: "",
        "the most that is served to all peers; default: four times the stream")

    /// Those of a tree's stages.
    static let parameters =
        [StageParameter("cache", .text, default: "", "keep the stream in this folder")] + storeParameters + [
            StageParameter(
                "serve", .text, default: "",
                "ADDRESS:PORT (TCP) where peers fetch from the cache; without cache, 30 s are kept"),
            rateParameter,
            StageParameter(
                "linger", .seconds, default: "0", "go on serving this long after the stream's end"),
        ]

    /// Reads those of the parameters that the stage has.
    init(_ arguments: StageArguments) throws(StageError) {
        fileRule = arguments.fileRule
        let stage = arguments.descriptor
        folder = arguments.text("cache")
        if let host = arguments.host, stage.role.isOutput {
            let tokens = ["token", "token-file"].filter { stage.parameter($0) != nil }.map(arguments.text)
            let requiresToken = stage.parameter("require-token") != nil && arguments.flag("require-token")
            isClosed = host.closedChannel != nil || requiresToken || tokens.contains { !$0.isEmpty }
        }
        health =
            stage.traits.contains(.storesPackets)
            ? arguments.health : folder.isEmpty ? nil : arguments.host?.treeCacheHealth
        if stage.parameter("serve") != nil, !arguments.text("serve").isEmpty {
            address = try TreeOptions.address(arguments.text("serve"), "serve", of: stage.name)
            servesBothVersions = SocketAddress.split(arguments.text("serve"))?.0.isEmpty == true
            serveRate = arguments.bitRate("serve-rate")
            if serveRate ?? .max < 100_000 { throw .usage("\(stage.name): serve-rate must be at least 100k") }
        }
        if stage.parameter("linger") != nil { linger = arguments.duration("linger") ?? .zero }
        guard stage.parameter("keep") != nil else { return }
        let usual = !folder.isEmpty ? limits.keep : address == nil ? .zero : CacheOptions.temporaryKeep
        limits.keep = arguments.duration("keep") ?? usual
        if isStoring, limits.keep < .seconds(1) { throw .usage("\(stage.name): keep must be at least 1s") }
        let size = arguments.text("cache-size")
        guard let byteCount = try? ByteSize.read(size, name: "cache-size"),
            byteCount >= CacheOptions.leastByteCount
        else {
            throw .usage(
                "\(stage.name): cache-size must be a size of 4M or more, such as 500M or 2G, not '\(size)'")
        }
        limits.byteCount = byteCount
    }

    /// Every packet is stored.
    var isStoring: Bool { !folder.isEmpty || address != nil }

    /// What a ``CacheMember`` needs of them.
    var member: CacheMember.Configuration {
        var member = CacheMember.Configuration()
        (member.isStoring, member.hasFolder) = (isStoring, !folder.isEmpty)
        (member.serves, member.linger) = (address != nil, linger)
        return member
    }
}

extension ControlURL {
    /// The name and tokens that its coordinator is shown.
    var access: JoinMessage {
        var join = JoinMessage()
        (join.stream, join.token, join.sourceToken) = (name, token, sourceToken)
        return join
    }
}
