import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet

/// A channel's settings, checked, and the pipeline that they make.
struct ChannelDefinition: Sendable {
    /// Who defines a channel, which decides what it may do.
    enum Author {
        /// The service file, which may do anything.
        case file(ServiceConfiguration.FileReader)
        /// The service file, of whose channel the API has changed only who may watch and publish.
        case protectedFile(ServiceConfiguration.FileReader)
        /// A client of the API, who may start no program and is held to the folders.
        case api(FolderRule)
        /// A request for a multicast group.
        case udpxy
        /// An entry of an imported list, which is held to the list's folder.
        case list(FileRule.Shared)
    }

    /// What `origin` is in the API.
    enum Origin: String {
        case file, api, udpxy
        case list = "import"
    }

    /// When a channel that has ended starts again.
    enum Restart: String, CaseIterable {
        case always, never
        case onFailure = "on-failure"
    }

    /// What an on-demand channel goes on for after its last client, unless it says otherwise.
    private static let defaultLinger = Nanoseconds.seconds(10)
    static let reservedNames: Set = [
        "api", "assets", "metrics", "healthz", "udp", "rtp", "channels.m3u",
    ]

    let name: String
    let origin: Origin
    /// It may use only the files in the folders of the API or of its list.
    let isConfined: Bool
    /// The limits of an imported channel's files.
    private(set) var listFiles: FileRule.Shared?
    /// The settings as they were given.
    let value: JSON5Value
    let title: String
    /// How long it runs after its last client; `nil` for a channel that always runs.
    let linger: Nanoseconds?
    let restart: Restart
    let hook: String?
    /// The most HTTP clients, beside the limit of the service.
    let clientLimit: Int
    /// `http-buffer`, where it is given.
    let bufferByteCount: Int?
    /// The stream key of a channel that encoders publish to.
    let publishKey: String?
    /// What its callers on the service's SRT port must know; `nil`: the service's.
    let srtPassphrase: String?
    /// Whether its viewers need a token; `nil`: as the service says. Only the service file can make it `open`.
    let access: Access?
    /// Viewers cannot rewind to what was recorded before this time.
    let rewindStart: WallTime?
    let plan: ChannelPlan
    /// The paths of its recordings and their indexes.
    let recordedPaths: [String]
    /// The settings that it has looked for, beside the options of its pipeline.
    let settingNames: [String]
    /// The pipeline as text.
    let stagesText: String
    /// What readers without the API's token may see of it.
    let redaction: Redaction

    /// Reads the channel `name`, which stands at `location`. If it `hidesHTTP`, its stages are those without the setting
    /// `http`, and no client reaches them.
    init(
        _ name: String, at location: SourceLocation, _ value: JSON5Value, from author: Author,
        hidesHTTP: Bool = false
    ) throws(PipelineError) {
        try ChannelDefinition.check(name: name, at: location)
        self.name = name
        self.value = value
        var settings = try Settings(
            ChannelDefinition.expanded(value), of: "channel \(name)", declared: .channel)
        if hidesHTTP { _ = settings.take("http") }
        title = try settings.text("title")?.text ?? name
        settings.replaceTrue("announce", by: title)
        linger = try settings.value("on-demand", mayBeFlag: true, ChannelDefinition.linger) ?? nil
        let restart: Restart? = try settings.choice("restart")
        let hook = try settings.text("hook")
        self.hook = hook?.text
        clientLimit = try settings.integer("clients", in: 1...50_000) ?? Int(Int32.max)
        bufferByteCount = try settings.value("http-buffer", ChannelDefinition.ringSize)
        let pipeline = try settings.text("pipeline")
        let key = try settings.text("publish-key")
        if let key { SafeText.learn(secret: key.text) }
        srtPassphrase = try SRTOptions.passphrase(&settings)
        let access: Access? = try settings.choice("access")
        self.access = access == .open && value.isRequested("access") ? nil : access
        rewindStart = try settings.value("rewind-from") { text throws(StageError) in
            try WallTime(parsing: text, name: "rewind-from")
        }
        var rule: FolderRule?
        var reader: ServiceConfiguration.FileReader?
        switch author {
        case .file(let read):
            origin = .file
            reader = read
        case .protectedFile(let read):
            origin = .api
            reader = read
        case .api(let folders): (origin, rule) = (.api, folders.forChannel(value))
        case .udpxy: origin = .udpxy
        case .list(let files): (origin, listFiles) = (.list, files)
        }
        isConfined = reader == nil
        if isConfined, origin != .list {
            try ChannelDefinition.refusePrograms(hook ?? pipeline, or: settings)
        }
        var plan: ChannelPlan
        if let pipeline, let read = reader {
            plan = try ChannelPlan(name, pipeline: pipeline, &settings, read: read)
        } else {
            plan = try ChannelPlan(name, title: title, at: location, &settings, rule: rule)
        }
        publishKey = try PublishSettings.key(key, of: name, at: location, plan: plan)
        try ChannelDefinition.check(plan, isOnDemand: linger != nil, at: location)
        if rewindStart != nil, plan.isComposed, plan.rewindStage == nil {
            throw .usage("rewind-from needs rewind", at: value["rewind-from"]?.location)
        }
        plan.hidesHTTP = hidesHTTP
        self.plan = plan
        self.restart = restart ?? (plan.readsFiles && linger == nil ? .onFailure : .always)
        recordedPaths = plan.allStages.filter { $0.has(.records) }
            .flatMap { ["output", "index"].map($0.arguments.text) }.filter { !$0.isEmpty }
        settingNames = settings.known
        stagesText = PipelineDiagram.text(plan.pipeline.stages)
        redaction = Redaction(plan.pipeline.stages)
    }

    /// Why it is refused, while the service's other channels run.
    var refusal: PipelineError? {
        plan.unclearLimit.map { .usage("channel \(name): \($0.message)", at: $0.location) }
    }

    /// The paths of its recordings, its cache and its SDP file.
    var keptPaths: [String] {
        let others = plan.allStages.flatMap(\.argumentTexts).filter { ["cache", "sdp"].contains($0.name) }
        return recordedPaths + others.map(\.text).filter { !$0.isEmpty }
    }

    /// True when it is closed, or has a recording that may be from a time when it was.
    var usesTokens: Bool { access == .token || plan.rewindStage != nil }

    /// The pipeline as text, without the secrets that its stages declare.
    var shownStages: String { PipelineDiagram.text(plan.pipeline.stages, masksSecrets: true) }

    /// A channel may be written as its source alone.
    static func expanded(_ value: JSON5Value) -> JSON5Value {
        guard case .string = value.content else { return value }
        return JSON5Value(object: [("source", value)], at: value.location)
    }

    private static func check(name: String, at location: SourceLocation) throws(PipelineError) {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        guard isPlain, (1...64).contains(name.count), name.first != "." else {
            throw .usage(
                "a channel's name has 1 to 64 ASCII letters, digits, '.', '_' and '-', and no '.' first; "
                    + "put '\(name.prefix(64))' in its title", at: location)
        }
        if reservedNames.contains(name) {
            throw .usage("'\(name)' is a path of the service; give the channel another name", at: location)
        }
    }

    /// Throws if there is a `setting` that can start programs, or `others` have a filter.
    private static func refusePrograms(_ setting: Setting?, or others: Settings) throws(PipelineError) {
        let filter = others.members.first { $0.name == "filter" && !$0.value.isOff }
        guard let name = setting?.name ?? filter?.name else { return }
        throw .usage(
            "\(name) can start programs, so only the service file may set it",
            at: setting?.location ?? filter?.value.location)
    }

    private static func check(_ plan: ChannelPlan, isOnDemand: Bool, at location: SourceLocation)
        throws(PipelineError)
    {
        if isOnDemand, plan.isPublished {
            throw .usage("on-demand cannot be used with source \"publish\", which always waits", at: location)
        }
        if isOnDemand, !plan.servesHTTP {
            throw .usage(
                "on-demand needs an HTTP output, since HTTP clients start the channel", at: location)
        }
        if plan.hasPeers, !plan.servesHTTP {
            throw .usage("peers needs an HTTP output, since it is for the viewers' pages", at: location)
        }
    }

    private static func linger(_ text: String) throws(StageError) -> Nanoseconds? {
        if text == "true" || text == "false" { return text == "true" ? defaultLinger : nil }
        let parameter = StageParameter("on-demand", .seconds, default: "", "")
        guard case .duration(let duration)? = try? ParameterReader.read(text, as: parameter, of: ""),
            duration >= .seconds(1)
        else { throw .usage("on-demand must be true, false or a time of 1s or more, not '\(text)'") }
        return duration
    }

    private static func ringSize(_ text: String) throws(StageError) -> Int {
        let size = try ByteSize.read(text, name: "http-buffer")
        guard (1 << 18...1 << 30).contains(size) else {
            throw .usage("http-buffer must be from 256KiB to 1GiB, not '\(text)'")
        }
        return size
    }

    /// Enters its recordings into `writers`, which has the channel that writes each path. Throws for one that is taken.
    func claimFiles(in writers: inout [String: String]) throws(PipelineError) {
        for (index, path) in recordedPaths.enumerated() {
            if let other = writers[path] ?? (recordedPaths[..<index].contains(path) ? name : nil) {
                throw .usage(
                    "channels \(other) and \(name) both write \(path); give each its own", at: value.location)
            }
        }
        for path in recordedPaths { writers[path] = name }
    }

    /// `message` for the log and for hooks. Nobody knows which parts of a provider's URL are credentials.
    func shown(_ message: String) -> String { origin == .list ? redaction.message(message) : message }

    private static let defaultRingByteCount = 1 << 20
    /// In a larger service the history would be most of the memory, so only channels with a raised `http-buffer` keep it.
    private static let historyChannelLimit = 50

    /// The size that its HTTP buffer starts with.
    var ringByteCount: Int { bufferByteCount ?? Self.defaultRingByteCount }

    /// What its HTTP buffer keeps, in a service of `channelCount` channels. By default it uses the `shared` budgets.
    func bufferPolicy(among channelCount: Int, shared: BufferPolicy) -> BufferPolicy {
        var policy = bufferByteCount.map { BufferPolicy(history: ByteBudget($0)) } ?? shared
        if channelCount > Self.historyChannelLimit, ringByteCount <= Self.defaultRingByteCount {
            policy.history = nil
        }
        return policy
    }

    /// True when a run of `other` is also a run of this.
    func runsLike(_ other: ChannelDefinition) -> Bool {
        stagesText == other.stagesText && plan.hidesHTTP == other.plan.hidesHTTP
    }
}
