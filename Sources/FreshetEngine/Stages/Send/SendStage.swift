internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay

/// The parameters that both sending stages have beside their destinations.
enum SendParameters {
    static let all =
        [
            StageParameter("interface", .text, default: "", "interface to send by, by name or address"),
            StageParameter(
                "ttl", .integer(0...255), default: "", "TTL (hop limit) of multicast packets"),
            StageParameter(
                "loopback", .flag, default: "", "multicast loopback to receivers on this host (on unless set)"
            ),
            StageParameter("dscp", .integer(0...63), default: "", "differentiated services code point"),
            StageParameter(
                "control", .flag, default: "true", "RTCP on the next port: sender reports, heartbeat, BYE"),
            StageParameter(
                "buffer", .integer(4096...1 << 30), default: "4194304", "bytes of the socket's send buffer"),
            StageParameter(
                "latency", .latency, default: "",
                "the receivers' latency; history is at least as long (default: as in the URLs)"
            ),
            FECPlan.parameter,
            StageParameter("sdp", .text, default: "", "write an SDP file"),
        ] + OutputReservation.Policy.parameters + HistoryOptions.parameters

    /// The destination that `url` is, with the stage's parameters where it does not say.
    static func request(_ url: StreamURL, _ arguments: StageArguments) -> DestinationRequest {
        let interface = arguments.text("interface")
        return DestinationRequest(
            url: url, ttl: url.ttl ?? arguments.integer("ttl"),
            interface: url.interface ?? (interface.isEmpty ? nil : interface),
            dscp: url.dscp ?? arguments.integer("dscp"),
            hasLoopback: url.hasLoopback ?? (arguments.has("loopback") ? arguments.flag("loopback") : nil),
            hasControl: url.hasControl ?? arguments.flag("control"))
    }
}

/// What the sending stages differ in: name, help, and how they are told where to send.
protocol SendVariant {
    static var descriptor: StageDescriptor { get }
    static func requests(_ arguments: StageArguments) throws(StageError) -> [DestinationRequest]
}

/// Sends packets: the body of `udp-send` and `multicast-send`.
///
/// Each destination says how: `rtp://` as they are, `udp://` without the RTP header. With each goes RTCP on
/// the next port. All destinations are served by one system call a batch; packets that wait together and are
/// equally long go as one message that the kernel cuts up (UDP_SEGMENT). Nothing ever waits for others to
/// come.
struct SendStage<Variant: SendVariant>: Stage, ~Copyable {
    private let requests: [DestinationRequest]
    private let bufferByteCount: Int
    private let descriptionFile: SDPFile?
    private let fec: FECPlan
    private let history: HistoryOptions
    private var sender: SenderDriver?
    private var destinations: DestinationCheck
    private var monitor: OutputMonitor?
    private let inPlace = InPlace()

    /// Reads the destinations; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        monitor = OutputMonitor(arguments.health)
        let requests = try Variant.requests(arguments).map { $0.routed() }
        let destinations = try DestinationCheck(requests.map(\.url))
        let file = try SDPFile(arguments, rule: arguments.fileRule)
        fec = try FECPlan(arguments.text("fec"))
        self.requests = requests
        self.destinations = destinations
        bufferByteCount = max(
            arguments.integer("buffer") ?? 0, requests.compactMap(\.url.bufferByteCount).max() ?? 0)
        descriptionFile = file
        let latency = arguments.latency("latency") ?? requests.compactMap(\.url.latency).max()
        history = HistoryOptions(arguments, latency: latency)
    }

    static var descriptor: StageDescriptor { Variant.descriptor }

    mutating func start(context: inout StageContext) throws(StageError) {
        sender = try SenderDriver(
            requests, sendBufferByteCount: bufferByteCount, history: history, fec: fec,
            random: &context.random)
        context.reportStatus(statusLines)
        if let trouble = sender?.trouble { context.report(.notice(trouble)) }
        if let notice = unusedInterfaceNotice { context.report(.notice(notice)) }
        try descriptionFile?.write(try SDPFile.description(of: requests))
    }

    /// Where it sends. Only the first destinations of a long list are named.
    private var statusLines: [String] {
        let lines = requests.prefix(8).map { "sending to \($0.summary)" }
        return lines
            + (requests.count > lines.count ? ["sending to \(requests.count - lines.count) more"] : [])
    }

    /// Says so when an interface serves no destination, because it has no route there.
    private var unusedInterfaceNotice: String? {
        let served = requests.filter {
            $0.isSteered || $0.url.address.isMulticast || $0.url.address.isLimitedBroadcast
        }
        var checked = Set(served.compactMap(\.interface))
        for request in requests {
            guard let name = request.interface, checked.insert(name).inserted,
                let routed = NetworkInterface.sending(to: request.url.address),
                (try? NetworkInterface.named(name))?.index != routed.index
            else { continue }
            return "interface \(name) is not used: it has no route to \(request.url.address.host), "
                + "which is reached by \(routed.name)"
        }
        return nil
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try destinations.check(input, context: &context)
        try sender?.process(&input, context: &context)
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        sender?.advance(context: &context)
        guard monitor != nil, let unsent = sender?.unsent else { return }
        let (url, congestion) = (requests[0].url, "the host is down, or the link to it is too slow")
        monitor?.note(
            offered: context.counters[.packetsOut] * requests.count, dropped: unsent.count, now: context.now,
            failure: "cannot send to \(url): \(unsent.cause?.description ?? congestion)")
    }

    /// Sends BYE.
    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        sender?.finish(context: &context) ?? true
    }

    /// When a report or a repair is due, or a full socket is tried again.
    var nextDeadline: Instant? { sender?.nextDeadline }
    /// Requests for what was lost.
    var controlDescriptor: Int32 { sender?.controlDescriptor ?? -1 }
}
