public import FreshetCore

/// Lets each numbered packet through once, at once and in the order of arrival, and counts what is missing. For relays: a
/// stream that comes by two paths goes on as one, and a downstream stage puts it in order.
///
/// `lost` says what is missing at this moment: a packet that comes late, or is repaired, takes its own off again.
/// With a `latency`, a packet counts only once it has been missing for that long.
public struct DedupStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "dedup", summary: "drops duplicate RTP packets without delay, and counts losses",
            takes: [.transportStream, .rtp], gives: [.transportStream, .rtp],
            parameters: [
                StageParameter(
                    "latency", .latency, default: "",
                    "count a packet as lost only when it has been missing this long; auto: set by the receiving stage"
                )
            ],
            example: "multicast-receive group=239.77.1.1:5004 ! dedup ! udp-send to=rtp://192.0.2.7:5004")
    }

    private var arrivals = FirstArrivals()
    private var latency: Nanoseconds?
    /// When what was missing at the last checkpoint has had its time.
    public private(set) var nextDeadline: Instant?

    /// A stage that has seen nothing.
    public init(arguments: StageArguments) throws(StageError) {
        if arguments.has("latency") { latency = arguments.latency("latency") ?? .milliseconds(200) }
    }

    /// Passes what there is space for.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if input.isEmpty { return }
        while !output.isFull, let packet = input.popFirst() {
            let info = packet.info
            if info.latencyMilliseconds != 0, latency != nil {
                latency = .milliseconds(Int64(info.latencyMilliseconds))
            }
            if info.flags.contains(.hasSequence), !arrivals.note(info, counters: &context.counters) {
                context.drop(packet, .duplicate)
            } else {
                output.append(packet)
            }
        }
        count(context: &context)
    }

    /// Counts what has been missing for the latency.
    public mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {
        count(context: &context)
    }

    /// Counts all that is missing.
    public mutating func finish(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError) -> Bool
    {
        context.counters[.lost] = arrivals.missingCount
        nextDeadline = nil
        return true
    }

    private mutating func count(context: inout StageContext) {
        guard let latency else {
            context.counters[.lost] = arrivals.missingCount
            return
        }
        if let due = nextDeadline {
            guard due <= context.now else { return }
            context.counters[.lost] = arrivals.checkpoint.missingCount
            nextDeadline = nil
        }
        guard arrivals.missingCount != context.counters[.lost] else { return }
        arrivals.setCheckpoint()
        nextDeadline = context.now + latency
    }
}

/// Distinguishes a packet's first arrival from others, whatever the order.
///
/// It knows every number that a 16-bit one can mean: from the highest that came, 32 768 up or down.
private struct FirstArrivals {
    private static let capacity = 65_536

    private var received = SequenceBitmap(capacity: capacity, highest: -1)
    private var restarts = RestartDetector()
    /// `nil` before the first packet.
    private var epoch: UInt32?
    /// From a number of this numbering to its index in `received`.
    private var shift: Int64 = 0
    /// The lowest index of this numbering, and how many have come.
    private var lowest: Int64 = 0
    private var count: Int64 = 0
    private var pastMissingCount = 0
    /// An index, and how many packets up to it are still missing.
    private(set) var checkpoint = (position: Int64.min, missingCount: 0)

    mutating func setCheckpoint() { checkpoint = (received.highest, missingCount) }

    /// Packets that have not come: expected less received (RFC 3550 §6.4.1).
    var missingCount: Int { pastMissingCount + Int(max(0, received.highest &- lowest &+ 1 &- count)) }

    /// True when the packet with `info` has not come before.
    mutating func note(_ info: PacketInfo, counters: inout Counters) -> Bool {
        let age = epoch.map { Int32(bitPattern: info.epoch &- $0) } ?? 1
        // One that was under way when another source began: nobody counts them any more.
        if age < 0 { return true }
        if age > 0 { begin(info) }
        var position = info.extendedSequence &+ shift
        if received[position] {
            guard restarts.seenBehind(position, at: info.arrival) else { return false }
            counters.add(.discontinuities)
            begin(info)
            position = info.extendedSequence &+ shift
        }
        counters.addArrival(info.flags, isBehind: position < received.highest)
        if position > received.highest { restarts.advanced(at: info.arrival) }
        if position > lowest, position <= checkpoint.position { checkpoint.missingCount -= 1 }
        received.mark(position)
        lowest = min(lowest, position)
        count &+= 1
        return true
    }

    /// A numbering begins with the packet with `info`, or a little before it.
    private mutating func begin(_ info: PacketInfo) {
        pastMissingCount = missingCount
        epoch = info.epoch
        lowest = received.highest &+ Int64(FirstArrivals.capacity / 2)
        shift = lowest &- info.extendedSequence
        count = 0
        received.raise(to: lowest &- 1)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(DedupStage.self, in: $0) }
