internal import FreshetCore
internal import FreshetOverlay

/// The parameters for fetching from peers, read.
struct FetchOptions {
    /// How the live stream comes.
    enum Transport: String { case auto, udp, tcp }

    /// How long a viewer that does not heal waits for a gap that no holder fills.
    private static let viewerPatience = Nanoseconds.seconds(3)

    /// Where to begin; `nil`: live.
    var from: StreamFetcher.Start?
    var heals: Bool
    var transport: Transport
    /// Packets of the past are given at the stream's own pace.
    var isPaced: Bool
    var stays: Bool
    var latency: Nanoseconds
    /// How long a gap is waited for.
    var patience: Nanoseconds
    /// Zero: none.
    var timeout: Nanoseconds

    static let parameters = [
        StageParameter(
            "from", .text, default: "", "begin in the past, with packets from peers' caches: -5m, or start"),
        StageParameter("pace", .flag, default: "false", "with from: give packets at the stream's own pace"),
        StageParameter(
            "heal", .flag, default: "false", "fetch lost packets from peers' caches, and give all in order"),
        StageParameter("heal-for", .seconds, default: "60", "with heal: how long a gap is waited for"),
        StageParameter(
            "transport", .choice(["auto", "udp", "tcp"]), default: "auto",
            "tcp: follow a peer's cache instead of joining the tree; auto: do so when no UDP arrives"),
    ]

    init(_ arguments: StageArguments) throws(StageError) {
        let text = arguments.text("from")
        if text.lowercased() == "start" {
            from = .earliest
        } else if !text.isEmpty {
            let kind = StageParameter("from", .seconds, default: "", "")
            guard text.hasPrefix("-"),
                case .duration(let span)? = try? ParameterReader.read(
                    String(text.dropFirst()), as: kind, of: "")
            else {
                throw .usage(
                    "\(arguments.descriptor.name): from must be start, or a time ago such as -30s or -5m, not '\(text)'"
                )
            }
            from = .back(span)
        }
        heals = arguments.flag("heal")
        transport = Transport(rawValue: arguments.text("transport")) ?? .auto
        isPaced = arguments.flag("pace") && from != nil
        stays = arguments.flag("stay")
        latency = arguments.latency("latency") ?? .milliseconds(200)
        patience = heals ? arguments.duration("heal-for") ?? .zero : FetchOptions.viewerPatience + latency
        timeout = arguments.duration("timeout") ?? .zero
    }

    /// Packets of the tree and of caches are put together.
    var mergesTree: Bool { from != nil || heals }
}
