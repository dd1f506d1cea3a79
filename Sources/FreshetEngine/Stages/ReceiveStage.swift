internal import FreshetCore
internal import FreshetNet

/// What the receiving stages differ in: name, help, and how they are told where to listen.
protocol ReceivePlace {
    static var descriptor: StageDescriptor { get }
    static func urls(_ arguments: StageArguments) throws(StageError) -> [StreamURL]
}

/// Receives a stream: the body of `udp-receive` and `multicast-receive`.
///
/// Packets are read straight into the pool, many by one system call. The first source is kept and others are
/// reported; the stream ends at the source's goodbye, or after `timeout`. A group is joined on the interface
/// asked for, and again when that goes and comes back or nothing comes for 3 seconds.
struct ReceiveStage<Place: ReceivePlace>: ReceivingStage, ~Copyable {
    private let options: ReceiveOptions
    private(set) var driver: NodeDriver?
    var succession: Succession?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        options = try ReceiveOptions(try Place.urls(arguments), arguments)
    }

    static var descriptor: StageDescriptor { Place.descriptor }

    /// RTP or bare transport stream, as the address says.
    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        guard !arguments.flag("detect"), let urls = try? Place.urls(arguments) else {
            return descriptor.gives
        }
        return urls[0].scheme == .udp ? .transportStream : .rtp
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        var plan = NodeDriver.Plan(
            direct: options, timeout: options.timeout, stays: options.stays, batch: options.batch)
        (plan.predecessor, plan.congestion) = (succession?.predecessor, options.congestion)
        driver = try NodeDriver(plan, context: &context)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try driver?.run(into: &output, context: &context)
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        try driver?.finish(into: &output, context: &context) ?? true
    }

    /// When silence, the end or a request is due.
    var nextDeadline: Instant? { driver?.nextDeadline }
    /// The media sockets.
    var pollDescriptor: Int32 { driver?.pollDescriptor ?? -1 }
    /// RTCP, and changes of the network.
    var controlDescriptor: Int32 { driver?.controlDescriptor ?? -1 }
}
