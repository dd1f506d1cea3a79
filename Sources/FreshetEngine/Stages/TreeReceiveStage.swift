internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// `tree-receive`: joins a relay tree, gives its packets as they come, and forwards them to the members that the
/// coordinator puts below. See ``NodeDriver``.
struct TreeReceiveStage: ReceivingStage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "tree-receive", summary: "joins a relay tree: receives, and forwards to others",
            takes: .none, gives: .rtp,
            parameters: [
                StageParameter(
                    "url", .text, default: nil, "freshet://HOST:PORT/NAME?pin=…, as the source prints it"),
                StageParameter(
                    "latency", .latency, default: "200ms",
                    "how long later stages wait for a lost packet, and so how long it is requested; auto: 200ms"
                ),
                StageParameter("no-forward", .flag, default: "false", "receive only"),
                StageParameter(
                    "standby", .flag, default: "false", "take over when a relay next to the source fails"),
                StageParameter(
                    "give", .flag, default: "true",
                    "pass the packets to the next stage; false: only forward them"),
                StageParameter(
                    "uplink", .bitRate, default: "",
                    "upload bandwidth available for forwarding; applies once the stream's bit rate is known"
                ),
                StageParameter(
                    "batch", .duration, default: "0",
                    "read and forward packets only this often: less CPU, more delay"),
                StageParameter(
                    "timeout", .seconds, default: "0", "end after this long without a packet; 0: never"),
                ReceiveOptions.stayParameter,
            ] + MulticastOptions.receiving + CongestionParameters.all + TreeOptions.parameters,
            example:
                "tree-receive url=freshet://192.0.2.7:7400/show ! reorder latency=500 ! depacketize ! record output=show.ts"
        )
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.flag("give") ? .rtp : .none
    }

    private let arguments: StageArguments
    private let url: ControlURL
    private(set) var driver: NodeDriver?
    var succession: Succession?
    /// With `stay`.
    private var rejoin: TreeRejoin?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        let given: ControlURL
        do { given = try ControlURL(arguments.text("url")) } catch { throw .usage("\(error)") }
        _ = try MulticastOptions.use(arguments)
        url = try given.withToken(arguments)
        self.arguments = arguments
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        guard arguments.flag("stay") else { return try join(context: &context) }
        rejoin = try TreeRejoin(wasAdmitted: succession?.isTrial == true)
        do { try join(context: &context) } catch { try rejoin?.retry(after: error, context: &context) }
    }

    private mutating func join(context: inout StageContext) throws(StageError) {
        guard let coordinator = url.resolve() else {
            throw .usage("'\(url.host)' is neither an address nor the name of a host")
        }
        var options = try TreeOptions.options(
            arguments, stream: url.name, token: url.token, coordinator: coordinator)
        let delivers = arguments.flag("give")
        options.member.node.join.uplinkKilobits = UInt32(clamping: (arguments.bitRate("uplink") ?? 0) / 1000)
        options.member.node.join.role = arguments.flag("standby") ? .standby : delivers ? .viewer : .relay
        if arguments.flag("no-forward") || succession?.isTrial == true {
            options.member.node.join.forwards = false
        }
        options.coordinator = coordinator
        options.authentication = try Authenticator.Configuration(url)
        options.member.multicast = try MulticastOptions.use(arguments)
        options.interface = try MulticastOptions.interface(arguments)
        var plan = NodeDriver.Plan(
            tree: (options, try CoordinatorChannel(url, random: &context.random)), delivers: delivers,
            timeout: arguments.duration("timeout") ?? .zero, batch: arguments.duration("batch") ?? .zero)
        if CacheOptions.isAsked(in: arguments) { plan.delivers = true }
        plan.stays = arguments.flag("stay")
        plan.predecessor = rejoin?.predecessor ?? succession?.predecessor
        plan.congestion = CongestionParameters.mode(arguments, succession)
        let driver = try NodeDriver(plan, context: &context)
        try rejoin?.watch(driver, context: &context)
        self.driver = driver
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if let due = rejoin?.deadline, due <= context.now {
            do { try join(context: &context) } catch { try rejoin?.retry(after: error, context: &context) }
        }
        guard let driver else { return }
        guard let goesOn = try rejoin?.run(driver, into: &output, context: &context) else {
            return try driver.run(into: &output, context: &context)
        }
        if goesOn { return }
        // A pause for congestion says nothing of the next stream.
        if driver.node.awaitsNextStream { succession?.isTrial = false }
        self.driver = nil
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        try driver?.finish(into: &output, context: &context) ?? true
    }

    var nextDeadline: Instant? { driver?.nextDeadline ?? rejoin.peek { $0.deadline } ?? nil }
    /// The neighbours.
    var pollDescriptor: Int32 { rejoin.peek { $0.pollDescriptor } ?? driver?.pollDescriptor ?? -1 }
    /// The coordinator.
    var controlDescriptor: Int32 { rejoin.peek { $0.controlDescriptor } ?? driver?.controlDescriptor ?? -1 }
}

@section("freshet_stages") @used
private let registration: StageRegistration = {
    register(CachingReceiver<CircuitBreakerStage<TreeReceiveStage>>.self, in: $0)
}
