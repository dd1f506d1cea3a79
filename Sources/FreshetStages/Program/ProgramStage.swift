package import FreshetCore
import FreshetWire

/// `program`: takes one program from a transport stream with a ``ProgramFilter``, and groups its packets into datagrams.
package struct ProgramStage: Stage, ~Copyable {
    package static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "program", summary: "takes one program from a transport stream, without remuxing",
            takes: .transportStream, gives: .transportStream,
            parameters: [
                StageParameter(
                    "streams", .text, default: nil, "the program, as p:N with its number in the PAT")
            ],
            mayRunLate: true,
            example:
                "multicast-receive url=udp://239.77.1.1:5004 ! depacketize ! program streams=p:2 ! stdout")
    }

    private let specifier: String
    private var filter: ProgramFilter
    private var datagram = DatagramBuilder()
    /// How much of the first input packet has been read.
    private var offset = 0

    package init(arguments: StageArguments) throws(StageError) {
        let text = arguments.text("streams")
        guard let number = ProgramFilter.number(in: text) else {
            throw .usage("program: streams must be one program, such as p:2, not '\(text)'")
        }
        specifier = text
        filter = ProgramFilter(number: number)
    }

    package mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !input.isEmpty, take(input[0], into: &output, context: &context) {
            _ = input.popFirst()
            offset = 0
        }
        datagram.sendIfDue(into: &output, now: context.now)
        if let notice = filter.takeNotice() {
            context.report(.notice(notice))
            context.problem = filter.isMissing ? notice : nil
        }
    }

    /// Returns true when all of `packet` has been taken.
    private mutating func take(
        _ packet: borrowing Packet, into output: inout PacketBatch, context: inout StageContext
    ) -> Bool {
        let (info, strayByteCount) = (packet.info, filter.strayByteCount)
        let isTaken = filter.filter(packet.bytes, from: &offset) {
            datagram.add($0, from: info, into: &output, context: &context)
        }
        if filter.strayByteCount != strayByteCount { context.counters.add(.malformed) }
        return isTaken
    }

    package mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {
        datagram.sendIfDue(into: &output, now: context.now)
    }

    package mutating func finish(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
        -> Bool
    {
        // An input that was handed over has not passed this stage.
        if !context.isStopping, context.handover?.input == nil, let alternatives = filter.alternatives {
            throw .failure("the stream has ended without '\(specifier)'; \(alternatives)")
        }
        return datagram.send(into: &output)
    }

    package var nextDeadline: Instant? { datagram.deadline }
}

/// Collects transport stream packets until a datagram is full or has waited long enough.
private struct DatagramBuilder: ~Copyable {
    private static let fullByteCount = 7 * TSPacket.byteCount
    /// Datagrams are full from about 260 kbit/s.
    private static let holdLimit = Nanoseconds.milliseconds(40)

    private var open: Packet?
    private var byteCount = 0
    private var epoch: UInt32 = 0
    /// When the open datagram is sent; `nil` when there is none, or it only waits for space in the output.
    private(set) var deadline: Instant?

    /// Adds `bytes`, which came in a datagram with `info`; false when there is no space for them.
    mutating func add(
        _ bytes: RawSpan, from info: PacketInfo, into output: inout PacketBatch, context: inout StageContext
    ) -> Bool {
        if byteCount == DatagramBuilder.fullByteCount || info.epoch != epoch, !send(into: &output) {
            return false
        }
        if byteCount == 0 {
            open = context.allocate()
            if open == nil { return false }
            (epoch, deadline) = (info.epoch, context.now + DatagramBuilder.holdLimit)
        }
        // A datagram has the times of its last packet.
        open?.info = info
        open?.append(bytes)
        byteCount &+= TSPacket.byteCount
        if byteCount == DatagramBuilder.fullByteCount { _ = send(into: &output) }
        return true
    }

    mutating func sendIfDue(into output: inout PacketBatch, now: Instant) {
        if deadline.map({ $0 <= now }) ?? true { _ = send(into: &output) }
    }

    /// Sends the open datagram; false when the output is full.
    mutating func send(into output: inout PacketBatch) -> Bool {
        deadline = nil
        if byteCount == 0 { return true }
        guard !output.isFull, let packet = open.take() else { return false }
        // The other marks were about the whole multiplex.
        packet.info.flags.formIntersection(.hasMediaTime)
        output.append(packet)
        byteCount = 0
        return true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(ProgramStage.self, in: $0) }
