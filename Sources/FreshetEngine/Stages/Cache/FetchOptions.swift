internal import FreshetCore
internal import FreshetOverlay

/// The parameters for fetching from peers.
enum FetchOptions {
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

    /// What `arguments` ask for.
    static func plan(_ arguments: StageArguments) throws(StageError) -> FetchPlan {
        var plan = FetchPlan()
        let text = arguments.text("from")
        if text.lowercased() == "start" {
            plan.from = .earliest
        } else if !text.isEmpty {
            let kind = StageParameter("from", .seconds, default: "", "")
            guard text.hasPrefix("-"),
                case .duration(let duration)? = try? ParameterReader.read(
                    String(text.dropFirst()), as: kind, of: "")
            else {
                throw .usage(
                    "\(arguments.descriptor.name): from must be start, or a time ago such as -30s or -5m, not '\(text)'"
                )
            }
            plan.from = .back(duration)
        }
        if arguments.flag("heal") { plan.healTimeout = arguments.duration("heal-for") ?? .zero }
        plan.transport = FetchPlan.Transport(rawValue: arguments.text("transport")) ?? .auto
        plan.isPaced = arguments.flag("pace") && plan.from != nil
        return plan
    }
}
