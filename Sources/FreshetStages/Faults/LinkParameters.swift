public import FreshetCore

/// The words in which a link is described, the same wherever one is: as a stage, in an emulator's file, in a
/// scenario.
extension LinkModel.Configuration {
    /// What a link can be told, with defaults that do nothing.
    public static var parameters: [StageParameter] {
        [
            StageParameter("delay", .duration, default: "0", "one-way delay"),
            StageParameter("jitter", .duration, default: "0", "maximum random extra delay per packet"),
            StageParameter(
                "shape", .choice(["uniform", "normal"]), default: "uniform", "jitter distribution"),
            StageParameter("ordered", .flag, default: "false", "keep packets in order despite jitter"),
            StageParameter("detour", .duration, default: "0", "extra delay of an alternate route"),
            StageParameter(
                "detour-every", .duration, default: "0",
                "time between route changes; 0: never"),
            StageParameter("loss", .ratio, default: "0", "packet loss rate"),
            StageParameter(
                "burst", .integer(1...100_000), default: "1", "mean loss burst length, in packets"),
            StageParameter(
                "burst-time", .duration, default: "0", "mean loss burst duration; replaces burst"),
            StageParameter("reorder", .ratio, default: "0", "share of packets reordered"),
            StageParameter(
                "reorder-depth", .integer(1...10_000), default: "10",
                "maximum reordering distance, in packets"),
            StageParameter("duplicate", .ratio, default: "0", "share of packets duplicated"),
            StageParameter("corrupt", .ratio, default: "0", "share of packets with one bit flipped"),
            StageParameter("rate", .bitRate, default: "0", "link bit rate; 0: no limit"),
            StageParameter(
                "queue", .duration, default: "100ms", "maximum queueing delay before packets are dropped"),
            StageParameter("mtu", .integer(0...65_535), default: "0", "largest packet in bytes; 0: no limit"),
            StageParameter(
                "cuts", .text, default: "", "outages as START+LENGTH, such as 2s+500ms,10s+1s"),
            StageParameter("cut-every", .duration, default: "0", "mean time between random outages; 0: none"),
            StageParameter("cut-for", .duration, default: "100ms", "mean length of a random outage"),
            StageParameter(
                "cut-apart", .duration, default: "0", "minimum time between random outages"),
            StageParameter(
                "cut-count", .integer(0...1_000_000), default: "0",
                "maximum number of random outages; 0: no limit"),
        ]
    }

    /// The link that `arguments` of a stage or file with these ``parameters`` describe.
    public init(_ arguments: StageArguments) throws(StageError) {
        self.init()
        delay = arguments.duration("delay") ?? .zero
        jitter = arguments.duration("jitter") ?? .zero
        jitterShape = arguments.text("shape") == "normal" ? .normal : .uniform
        isOrdered = arguments.flag("ordered")
        detour = arguments.duration("detour") ?? .zero
        detourEvery = arguments.duration("detour-every") ?? .zero
        loss = arguments.partsPerMillion("loss")
        burst = arguments.integer("burst") ?? 1
        burstTime = try LinkModel.Configuration.mean("burst-time", of: arguments)
        reorder = arguments.partsPerMillion("reorder")
        reorderDepth = arguments.integer("reorder-depth") ?? 10
        duplicate = arguments.partsPerMillion("duplicate")
        corrupt = arguments.partsPerMillion("corrupt")
        rate = arguments.bitRate("rate") ?? 0
        queue = arguments.duration("queue") ?? .milliseconds(100)
        mtu = arguments.integer("mtu") ?? 0
        cuts = try LinkModel.Configuration.cuts(arguments.text("cuts"), of: arguments.descriptor.name)
        randomCuts.meanUp = try LinkModel.Configuration.mean("cut-every", of: arguments)
        randomCuts.meanDown = arguments.duration("cut-for") ?? .zero
        randomCuts.leastUp = arguments.duration("cut-apart") ?? .zero
        randomCuts.count = arguments.integer("cut-count") ?? 0
    }

    /// A mean time of random outages. Each is drawn, with packets or without: too many would take all the processor.
    private static func mean(_ name: String, of arguments: StageArguments) throws(StageError) -> Nanoseconds {
        let duration = arguments.duration(name) ?? .zero
        if duration == .zero || duration >= .microseconds(10) { return duration }
        throw .usage("\(arguments.descriptor.name): \(name) must be 0 or at least 10us")
    }

    private static func cuts(
        _ text: String, of owner: String
    ) throws(StageError) -> [OutageSchedule.Outage] {
        var cuts: [OutageSchedule.Outage] = []
        for piece in text.split(separator: ",") {
            let parts = piece.split(separator: "+", omittingEmptySubsequences: false)
            guard parts.count == 2, let start = ParameterReader.duration(String(parts[0])),
                let length = ParameterReader.duration(String(parts[1]))
            else {
                throw .usage("\(owner): a cut is start+length, such as 2s+500ms, not '\(piece)'")
            }
            cuts.append(.init(start: start, length: length))
        }
        return cuts
    }
}
