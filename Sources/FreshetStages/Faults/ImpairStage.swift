public import FreshetCore
import FreshetWire

/// Imitates a bad network: delay, jitter, loss, bursts, reordering, duplicates, a rate limit and flipped
/// bits, by a seeded ``LinkModel``.
///
/// Packets wait in a bounded queue until they leave the link; when it is full, input stays where it is. A
/// packet's arrival becomes the instant at which it leaves.
public struct ImpairStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "impair",
            summary: "emulates a bad link: delay, jitter, loss, reordering, duplication, rate limit",
            takes: [.rtp, .transportStream, .bytes], gives: [.rtp, .transportStream, .bytes],
            parameters: parameters,
            example:
                "multicast-receive group=239.77.1.1:5004 ! impair loss=2% burst=3 jitter=20 ! jitter ! depacketize "
                + "! stdout")
    }

    private static var parameters: [StageParameter] {
        LinkModel.Configuration.parameters + [
            StageParameter(
                "hold", .integer(16...1_048_576), default: "16384", "maximum packets in flight"),
            StageParameter(
                "seed", .integer(0...Int.max), default: "1",
                "random seed; the same seed gives the same faults"),
        ]
    }

    private var link: LinkModel
    private var inFlight: DepartureQueue

    /// A link with the given behaviour on which up to `hold` packets can be in flight.
    public init(_ configuration: LinkModel.Configuration, hold: Int = 16384, seed: UInt64 = 1) {
        link = LinkModel(configuration, seed: seed)
        inFlight = DepartureQueue(capacity: max(2, hold))
    }

    /// A stage with the parameters of the descriptor.
    public init(arguments: StageArguments) throws(StageError) {
        self.init(
            try LinkModel.Configuration(arguments), hold: arguments.integer("hold") ?? 16384,
            seed: UInt64(arguments.integer("seed") ?? 1))
    }

    /// What may be in flight.
    public static func heldCount(arguments: StageArguments) -> Int { arguments.integer("hold") ?? 0 }

    /// Puts packets on the link and gives those that have left it.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        // A packet may become two.
        while inFlight.freeCount >= 2, let packet = input.popFirst() {
            enter(packet, context: &context)
        }
        release(into: &output, context: &context)
    }

    /// Gives the packets that have left the link.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        release(into: &output, context: &context)
    }

    /// Gives what is still in flight, each packet when it leaves.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        release(into: &output, context: &context)
        return inFlight.count == 0
    }

    /// When the next packet leaves the link.
    public var nextDeadline: Instant? { inFlight.nextDeparture }

    private mutating func enter(_ packet: consuming Packet, context: inout StageContext) {
        switch link.decide(now: context.now, byteCount: packet.byteCount) {
        case .lost:
            context.drop(packet, .impaired)
        case .delivered(let departure, let copyDeparture, let corruption):
            // Its arrival will change, and the others who have a handle to it must not see that.
            if !packet.isUnique, let copy = ImpairStage.copy(packet, &context) { packet = copy }
            if let copyDeparture, let copy = ImpairStage.copy(packet, &context) {
                inFlight.insert(copy, departure: copyDeparture)
            }
            if let corruption {
                let damaged = ImpairStage.damaged(packet, at: corruption, &context)
                inFlight.insert(damaged, departure: departure)
            } else {
                inFlight.insert(packet, departure: departure)
            }
        }
    }

    private mutating func release(into output: inout PacketBatch, context: inout StageContext) {
        while !output.isFull, let departure = inFlight.nextDeparture,
            departure <= context.now || context.isStopping
        {
            guard let packet = inFlight.popFirst() else { break }
            if packet.isUnique { packet.info.arrival = min(departure, context.now) }
            output.append(packet)
        }
        context.counters[.queued] = inFlight.count
    }

    private static func copy(_ packet: borrowing Packet, _ context: inout StageContext) -> Packet? {
        guard var copy = context.allocate() else { return nil }
        guard packet.byteCount <= copy.spareByteCount else { return nil }
        copy.info = packet.info
        copy.append(packet.bytes)
        return copy
    }

    /// The packet with one bit flipped: itself when nobody shares it, else a copy; untouched when the pool is
    /// empty.
    private static func damaged(
        _ packet: consuming Packet, at bit: UInt64, _ context: inout StageContext
    ) -> Packet {
        let byteCount = packet.byteCount
        if byteCount == 0 { return packet }
        if !packet.isUnique {
            guard let copy = copy(packet, &context) else { return packet }
            packet = copy
        }
        let position = Int(bit % UInt64(byteCount * 8))
        packet.modify { bytes in
            let old = bytes.bytes.uint8(at: position / 8)
            bytes.storeBytes(of: old ^ (1 << UInt8(position % 8)), toByteOffset: position / 8, as: UInt8.self)
        }
        return packet
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(ImpairStage.self, in: $0) }
