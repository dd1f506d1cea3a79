internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// `seed`: serves a cache folder to the viewers of a stream, without receiving or changing anything.
struct SeedStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "seed", summary: "serves a cache folder to viewers that begin in the past",
            takes: .none, gives: .none,
            parameters: [
                StageParameter("cache", .text, default: nil, "the folder"),
                StageParameter(
                    "url", .text, default: "",
                    "the stream's freshet:// URL; without it, a coordinator of its own"),
                StageParameter("serve", .text, default: ":7410", "ADDRESS:PORT (TCP) where peers fetch"),
                CacheOptions.rateParameter,
                StageParameter(
                    "name", .text, default: "", "the stream's name; default: the one in the cache"),
                StageParameter(
                    "listen", .text, default: TreeOptions.listen(), "ADDRESS:PORT of its own coordinator"),
                StageParameter("token", .text, default: "", "the token that viewers need"),
                Token.fileParameter,
            ],
            example: "seed cache=show.cache serve=:7410"
        )
        .declaring(.source, for: "url")
        .declaring(.cacheFolder, for: "cache")
        .declaring(.cachePort, for: "serve")
        .declaring(.secret, for: "token")
        .with(.seeds)
    }

    private let arguments: StageArguments
    private let options: CacheOptions
    /// A service's log is kept, and must not hold the token.
    private let isHosted: Bool
    private var url: ControlURL
    private var service: CoordinatorService?
    private var member: CacheMember?
    /// Kept with its thread until the stage goes.
    private var channel: CoordinatorChannel?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        isHosted = arguments.host != nil
        let options = try CacheOptions(arguments)
        if options.folder.isEmpty || options.address == nil {
            throw .usage("seed needs cache=FOLDER and serve=:PORT")
        }
        var url = ControlURL(host: "", name: arguments.text("name"))
        do throws(ControlError) {
            if !arguments.text("url").isEmpty { url = try ControlURL(arguments.text("url")) }
            if !url.name.isEmpty { try ControlURL.check(name: url.name) }
        } catch { throw .usage(error.message) }
        url = try url.withToken(arguments)
        self.arguments = arguments
        self.options = options
        self.url = url
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        let names = PacketStore(try CacheFolder(options.folder, isReadOnly: true), limits: nil).epochs.map(
            \.stream)
        guard let newest = names.last else {
            throw .failure(
                "\(options.folder) holds no stream; fill it with --cache DIR of send, record or relay")
        }
        if url.name.isEmpty { url.name = newest }
        if url.name.isEmpty {
            throw .usage("the stream in \(options.folder) has no name; give one with --name")
        }
        guard names.contains(url.name) || names.contains("") else {
            throw .failure("\(options.folder) holds the stream '\(newest)', not '\(url.name)'")
        }
        let cache = try PacketCache(options, stream: url.name, isReadOnly: true)
        if url.host.isEmpty { try coordinate(context: &context) }
        let channel = try CoordinatorChannel(url, random: &context.random)
        member = CacheMember(
            options.member, cache: cache, directory: DirectoryClient(channel, access: url.access, as: .cache))
        self.channel = channel
    }

    private mutating func coordinate(context: inout StageContext) throws(StageError) {
        var options = CoordinatorOptions()
        (options.listen, options.token, options.streamNames) = (
            arguments.text("listen"), url.token, [url.name]
        )
        options.tree.awaitsNextStream = false
        do throws(ControlError) {
            let service = try CoordinatorService.start(options)
            url = service.joinURL(name: url.name)
            self.service = service
        } catch { throw error.isUsage ? .usage(error.message) : .failure(error.message) }
        let line = "play with --from start from \(url)"
        context.report(.notice(isHosted ? line : SafeText.exempt(line)))
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard let member, context.now >= member.deadline else { return }
        while member.directory.next(context: &context) != nil {}
        if let failure = member.directory.failure { throw .failure(failure) }
        if let notice = member.directory.notice { context.report(.notice(notice)) }
        member.run(context: &context)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        member?.finish(context: &context) ?? true
    }

    var nextDeadline: Instant? { member?.deadline }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SeedStage.self, in: $0) }
