import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import FreshetWire

/// A channel's checked pipeline, and what the service shows of it.
struct ChannelPlan: Sendable {
    let pipeline: Pipeline
    private(set) var labels = ChannelLabels()
    /// The sources and the destinations, with their secrets.
    private(set) var sources: [String] = []
    private(set) var destinations: [String] = []
    /// It has failed if HTTP clients cannot have the stream.
    private(set) var requiresHTTP = true
    /// Its pages forward to each other.
    private(set) var hasPeers = false
    private var allowsPlain = false
    /// Its HTTP output, if it has one, is for nobody.
    var hidesHTTP = false
    private var hasHTTPOutput = false
    /// How late its timers may be.
    private(set) var slack = Nanoseconds.zero
    /// The multicast groups that its settings and its SDP files name.
    private(set) var groups: [SocketAddress] = []
    /// The parameters by which each of its trees admits members.
    private(set) var treeTokens: [[String]] = []
    /// The settings that take one value and were given several, of which the last counts.
    private(set) var repeatedNames: [String] = []
    /// Why it must not run, and must delete nothing: a limit of retention can be misread.
    private(set) var unclearLimit: PipelineError?

    /// The plan of a channel with `source`, `to`, `record` and the options of the commands, which `rule` restricts.
    init(
        _ name: String, title: String, at location: SourceLocation, _ settings: inout Settings,
        rule: FolderRule?
    )
        throws(PipelineError)
    {
        labels = try ChannelLabels(&settings)
        hasPeers = try settings.value("peers", as: .flag) == .flag(true)
        var options = try ChannelOptions(name, at: location, &settings)
        if let rule { try options.restrict(by: rule) }
        do throws(PipelineError) {
            let composer = try ChannelComposer(options, title: title)
            pipeline = try Pipeline(
                name: name, resolved: composer.stages, allowsPlain: composer.allowsPlain,
                registry: StageRegistry())
            (slack, allowsPlain) = (composer.slack, composer.allowsPlain)
            try HostedRun.check(pipeline)
        } catch { throw options.locate(error) }
        (sources, destinations) = (options.sources.map(\.text), options.destinations.map(\.text))
        requiresHTTP = options.requiresHTTP
        unclearLimit = options.unclearLimit ?? pipeline.unclearLimit.map(options.locate(limit:))
        repeatedNames = [options.others, options.recording].flatMap {
            ChannelPlan.repeatedNames(in: $0, except: ChannelForm.listNames)
        }
        readStages()
    }

    /// The plan of a channel that is a pipeline: stages as text, or a file whose parameters are the other settings.
    init(
        _ name: String, pipeline text: Setting, _ settings: inout Settings,
        read: ServiceConfiguration.FileReader
    )
        throws(PipelineError)
    {
        do throws(PipelineError) {
            var description = PipelineDescription(name: name, stages: [])
            if text.text.contains(" ! ") {
                var afterQuote = text.location
                afterQuote.column += 1
                description.stages = try PipelineText.stages(text.text, at: afterQuote)
            } else {
                description = try PipelineFile.read(try read(text.text), name: name, file: text.text)
            }
            labels = try ChannelLabels(&settings, except: description.parameters.map(\.name))
            if !description.parameters.contains(where: { $0.name == "peers" }) {
                hasPeers = try settings.value("peers", as: .flag) == .flag(true)
            }
            let given = try settings.rest(among: description.parameters.map(\.name))
            for setting in given { description.details[setting.name]?.isGivenAsBoolean = setting.isBoolean }
            repeatedNames = ChannelPlan.repeatedNames(
                in: given, except: Set(description.parameters.filter(\.isList).map(\.name)))
            pipeline = try AssumedAddress.check { [description] () throws(PipelineError) in
                try Pipeline(description, given: given.map { ($0.name, $0.text) })
            }
            try HostedRun.check(pipeline)
        } catch { throw PipelineError(error.kind, error.message, at: error.location ?? text.location) }
        unclearLimit = pipeline.unclearLimit.map { .usage($0.message, at: $0.location ?? text.location) }
        readStages()
    }

    private mutating func readStages() {
        let stages = allStages
        groups = ChannelPlan.groups(of: stages)
        hasHTTPOutput = has(.servesChannel)
        treeTokens = stages.filter(\.hostsMainTree).map { stage in
            let given = stage.argumentTexts.filter {
                ["token", "token-file", "require-token"].contains($0.name)
            }
            return given.map(\.text).filter { !["", "false"].contains($0) }
        }
    }

    private static func repeatedNames(in settings: [Setting], except listNames: Set<String>) -> [String] {
        let values = Dictionary(grouping: settings.filter { !listNames.contains($0.name) }, by: \.name)
        return values.filter { Set($0.value.map(\.text)).count > 1 }.keys.sorted()
    }

    private static func groups(of stages: [PlannedStage]) -> [SocketAddress] {
        // Most parameters are words or numbers, and parsing them as URLs is slow.
        let addresses = stages.flatMap(\.argumentTexts).filter {
            $0.text.utf8.contains(where: ".:".utf8.contains)
        }
        let named = addresses.flatMap { StreamURL.split(list: $0.text) }
        let derived = stages.filter { !$0.text(ifAny: "rendition").isEmpty }.flatMap {
            StageOutput($0)?.groups ?? []
        }
        let described = named.filter { $0.lowercased().hasSuffix(".sdp") }.flatMap(
            GroupSet.groups(inSDPFile:))
        return (named + derived).compactMap(GroupSet.group) + described
    }

    /// True when HTTP clients can watch it.
    var servesHTTP: Bool { hasHTTPOutput && !hidesHTTP }

    /// True when it holds media until later media comes: it decodes and encodes all video, or has a filter, which may.
    var holdsMedia: Bool {
        allStages.contains {
            $0.isInFilter || $0.has(.transcodes) && $0.argumentTexts.contains { $0.text == "all" }
        }
    }

    /// How long its reorder or jitter buffer and its remuxers may hold a packet.
    var inputDelay: Nanoseconds {
        let latencies = allStages.filter { $0.has(.reorders) }.map { stage in
            stage.argumentTexts.first { $0.name == "latency" }.flatMap { ParameterReader.duration($0.text) }
        }
        let remuxing: Nanoseconds =
            has(.playsBackup) ? .seconds(2) : has(.transcodes) ? .milliseconds(500) : .zero
        return (latencies.map { $0 ?? .seconds(1) }.max() ?? .zero) + remuxing
    }

    /// The stage in whose recording viewers can rewind.
    var rewindStage: PlannedStage? {
        allStages.first { $0.has([.records, .recordsForRewind]) && $0.arguments.duration("rewind") != .zero }
    }

    /// How far back viewers can go.
    var rewindWindow: Nanoseconds { rewindStage?.arguments.duration("rewind") ?? .zero }

    /// The stages of all branches.
    var allStages: [PlannedStage] { pipeline.stages.flattened }

    /// The key, secret and token files that its stages read.
    var keyFiles: [String] {
        allStages.flatMap { $0.arguments.texts(declared: .anySecretFile) }
    }

    /// True when a stage has one of `traits`.
    func has(_ traits: StageTraits) -> Bool { allStages.contains { $0.has(traits) } }

    /// True when a run of `former` needs only new values for changeable parameters to become a run of this plan.
    func canContinue(_ former: ChannelPlan) -> Bool {
        isComposed == former.isComposed && hidesHTTP == former.hidesHTTP
            && pipeline.stages.canContinue(former.pipeline.stages)
    }

    /// True when its stream must not reach the network unencrypted, other than by HTTP.
    var isConfidential: Bool { !allowsPlain && ProtectionCheck.isConfidential(pipeline.stages) }

    /// False for a channel that is given as a pipeline.
    var isComposed: Bool { !sources.isEmpty }

    /// The scaled renditions that HTTP clients can have.
    var renditions: [Rendition] {
        allStages.filter { $0.has(.servesChannel) }.compactMap {
            try? RenditionPlan($0.text(ifAny: "rendition")).rendition
        }
    }

    /// What its `demux` stage opens; `nil` when it has another source.
    var inputs: [String]? {
        guard let first = pipeline.stages.first, first.has(.opensMedia) else { return nil }
        return first.sources
    }

    /// True when encoders publish to it.
    var isPublished: Bool { inputs == [PublishPoint.channelLocation] }

    /// True when FFmpeg opens a source or a backup for it.
    var opensLocations: Bool { inputs != nil && !isPublished || has(.playsBackup) }

    /// True when its inputs are local files, which end.
    var readsFiles: Bool { !isPublished && inputs?.allSatisfy { URLParts.scheme(of: $0) == nil } ?? false }
}
