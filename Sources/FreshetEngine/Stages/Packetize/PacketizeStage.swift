public import FreshetCore
import FreshetMedia
import FreshetStages

/// `packetize`: makes RTP packets of a transport stream, each with its position on the stream's own schedule; samples are
/// muxed to a transport stream first, without transcoding.
///
/// A transport stream passes bit for bit, unless `mux-rate` pads it. Packets that are RTP already pass untouched.
public struct PacketizeStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "packetize", summary: "makes RTP packets of a transport stream or of coded frames",
            takes: [.samples, .transportStream, .rtp], gives: .rtp,
            parameters: [
                StageParameter(
                    "clock", .choice(["pcr", "arrival"]), default: "pcr",
                    "schedule packets by the PCR, or by their arrival time"),
                StageParameter("payload", .integer(1...7), default: "7", "TS packets in each datagram"),
                StageParameter(
                    "mux-rate", .bitRate, default: "",
                    "pad the transport stream with null packets to this constant rate; left out: no padding"),
                StageParameter(
                    "program", .text, default: "", "service name of a transport stream that is muxed here"),
                StageParameter(
                    "pcr-interval", .duration, default: "40ms",
                    "longest PCR interval of a transport stream that is muxed here, 1ms or more"),
                StageParameter(
                    "mux-delay", .duration, default: "",
                    "how far the PCR runs ahead of decoding in a stream that is muxed here; left out: 100ms, or "
                        + "700ms at a constant rate"),
                StageParameter(
                    "rate", .bitRate, default: "4M",
                    "bit rate for pacing a transport stream that has no PCR"),
                StageParameter(
                    "immediate", .flag, default: "false",
                    "each frame of a camera or encoder leaves at once, for outputs that take bursts"),
                StageParameter(
                    "ssrc", .integer(0...Int(UInt32.max)), default: "", "RTP SSRC, even; left out: random"),
            ],
            example: "demux input=media/clip.mp4 ! packetize ! pace ! multicast-send group=239.77.1.1:5004"
        )
        .declaring(.followsOutputs, for: "immediate")
        .declaring(.changeable, for: "program")
    }

    private let arguments: StageArguments
    private var packetizer: TSPacketizer
    /// Made when a transport stream comes and `mux-rate` is set; frames are padded by the muxer.
    private var padder: TSPadder?
    private var padRate = 0
    /// Its output was full, so muxed datagrams may be ready although no input comes.
    private var wasFull = false
    /// When a live source's last frames no longer wait for those of its other tracks.
    private var drainTime: Instant?
    private let muxer: SampleMuxer
    private var isMuxerFinished = false
    private var delivery = Delivery.stored
    private var isRemuxed = false
    private var isImmediate: Bool
    private var order = FrameOrder()
    /// True until the first packet, if a command has given a service name. A channel always has one.
    private var awaitsNamedStream: Bool

    /// A stage with the given parameters; opens nothing.
    public init(arguments: StageArguments) throws(StageError) {
        self.arguments = arguments
        isImmediate = arguments.flag("immediate")
        awaitsNamedStream = arguments.host == nil && !arguments.text("program").isEmpty
        var options = SampleMuxer.Options()
        options.muxRate = arguments.bitRate("mux-rate") ?? 0
        options.programName = arguments.text("program")
        options.clockInterval = arguments.duration("pcr-interval") ?? options.clockInterval
        if options.clockInterval < .milliseconds(1) {
            throw .usage("packetize: pcr-interval must be 1ms or more")
        }
        options.delay =
            arguments.duration("mux-delay") ?? (options.muxRate > 0 ? .milliseconds(700) : .milliseconds(100))
        muxer = try SampleMuxer(options)
        packetizer = TSPacketizer(TSPacketizer.Configuration())
    }

    /// Chooses the identifiers of the RTP stream.
    public mutating func start(context: inout StageContext) throws(StageError) {
        var configuration = TSPacketizer.Configuration(random: &context.random)
        configuration.packetsPerDatagram = arguments.integer("payload") ?? 7
        configuration.clock = arguments.text("clock") == "arrival" ? .arrival : .reference
        configuration.anchor = .reference
        configuration.fallbackBitRate = arguments.bitRate("rate") ?? configuration.fallbackBitRate
        if let ssrc = arguments.integer("ssrc") { configuration.ssrc = UInt32(ssrc) & ~1 }
        packetizer = TSPacketizer(configuration)
        padRate = arguments.bitRate("mux-rate") ?? 0
    }

    /// Muxes samples, and gives datagrams whose place on the schedule is known.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if let changed = context.takeChangedArguments() {
            isImmediate = changed.flag("immediate")
            try muxer.rename(to: changed.text("program"))
        }
        if !input.isEmpty {
            delivery = input[0].info.flags.delivery
            isRemuxed = input[0].unsafeAttachment != nil || input[0].info.isRemuxed
            if exchange(&awaitsNamedStream, with: false), input[0].unsafeAttachment == nil {
                context.report(
                    .notice(
                        "the title is not the service name, since MPEG-TS passes as it is; --format mpegts remuxes it"
                    ))
            }
        }
        let given = output.count
        defer { mark(output, from: given) }
        while true {
            guard giveMuxed(into: &output, context: &context) else { return }
            if padRate > 0, input.isEmpty || input[0].unsafeAttachment == nil {
                if padder == nil, !input.isEmpty { padder = TSPadder(bitRate: padRate) }
                padder?.process(&input, through: &packetizer, into: &output, context: &context)
                return
            }
            guard !input.isEmpty else { return }
            if input[0].unsafeAttachment == nil {
                packetizer.process(&input, into: &output, context: &context)
                return
            }
            // The muxer holds no more than one hand-over's worth: what it made goes out before it is given
            // more.
            guard let packet = input.popFirst() else { return }
            if packet.info.flags.contains(.hasMediaTime) { order.take(packet.info.mediaTime) }
            try muxer.take(packet)
            if isFlushed, order.isInterleaved, input.isEmpty { try muxer.drain() }
            let wait = Nanoseconds.milliseconds(order.isInterleaved ? 100 : 1000)
            drainTime = delivery == .realTime && input.isEmpty ? context.now + wait : nil
            report(context: &context)
        }
    }

    /// Gives what has waited too long for a clock reference.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        let given = output.count
        defer { mark(output, from: given) }
        padder?.advance(through: &packetizer, into: &output, context: &context)
        packetizer.advance(into: &output, context: &context)
        if let time = drainTime, time <= context.now {
            drainTime = nil
            try muxer.drain()
        }
        _ = giveMuxed(into: &output, context: &context)
    }

    /// Gives, or completes, what is still held.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        let given = output.count
        defer { mark(output, from: given) }
        if !isMuxerFinished {
            isMuxerFinished = true
            try muxer.finish()
        }
        guard giveMuxed(into: &output, context: &context) else { return false }
        if padder?.finish(through: &packetizer, into: &output, context: &context) == false { return false }
        return packetizer.finish(into: &output, context: &context)
    }

    /// When something is due without new input.
    public var nextDeadline: Instant? {
        if wasFull { return .zero }
        switch padder {
        case .some(let padder): return earliest(packetizer.nextDeadline, padder.nextDeadline)
        case .none: return earliest(packetizer.nextDeadline, drainTime)
        }
    }

    /// Hands what the muxer made to the packetizer; false when not all of it found space.
    private mutating func giveMuxed(into output: inout PacketBatch, context: inout StageContext) -> Bool {
        defer { wasFull = output.isFull }
        if muxer.unread.isEmpty { return true }
        while !muxer.unread.isEmpty {
            let bytes = muxer.unread
            let count = packetizer.take(bytes.bytes, arrival: context.now, context: &context)
            muxer.removeFirst(count)
            let before = output.count
            packetizer.advance(into: &output, context: &context)
            if count == 0 && output.count == before { return false }
        }
        if isFlushed { packetizer.flush(into: &output) }
        return true
    }

    /// Says of the datagrams from `first` on where their stream comes from.
    private func mark(_ output: borrowing PacketBatch, from first: Int) {
        delivery.mark(output, from: first)
        for index in first..<output.count where isRemuxed { output[index].info.isRemuxed = true }
    }

    private var isFlushed: Bool { isImmediate && delivery == .realTime }

    private func report(context: inout StageContext) {
        for notice in muxer.notices { context.report(.notice(notice)) }
        muxer.notices.removeAll()
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(PacketizeStage.self, in: $0) }
