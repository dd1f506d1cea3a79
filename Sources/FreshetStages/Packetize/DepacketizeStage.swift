public import FreshetCore
import FreshetWire

/// Takes the RTP header and padding off and gives the transport stream inside, untouched.
///
/// A payload is a transport stream when its length is a multiple of 188 and most of its packets begin with the sync byte
/// 0x47 (ISO/IEC 13818-1 §2.4.3.2). Most, not all: a source that is damaged in places passes bit-exact, damage included. A
/// sender whose packets have been a transport stream may send bytes that are in no packet between and after them (payload
/// type 33, same epoch); they pass too. A datagram of anything else is dropped as `malformed`. The end packets of a signed
/// stream are no part of it, and an encrypted stream is refused. Of a sender's 192- or 204-byte packets the 188 bytes
/// inside are given.
public struct DepacketizeStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "depacketize", summary: "strips the RTP header and outputs MPEG-TS",
            takes: [.rtp, .transportStream], gives: .transportStream,
            parameters: [
                StageParameter(
                    "live", .flag, default: "false",
                    "the stream comes in real time, so that a later pace or failover stage keeps no backlog of it"
                ),
                StageParameter(
                    "whole", .flag, default: "false",
                    "drop the bytes that a sender has put between its TS packets"),
            ],
            mayRunLate: true,
            example: "multicast-receive group=239.77.1.1:5004 ! reorder ! depacketize ! stdout"
        )
        .with(.keepsPayload)
    }

    /// What an encrypted stream causes where there is no secret.
    package static var missingSecret: StageError {
        .failure("the stream is encrypted; give its secret with --secret FILE, or to a decrypt stage")
    }

    /// The epoch whose packets have been a transport stream.
    private var knownEpoch: UInt32?
    /// How long that epoch's packets are.
    private var stride = TSStride.plain
    private var delivery = Delivery.stored
    private var passesStrayBytes = true
    /// The newest RTP packet.
    private var last: (epoch: UInt32, sequence: Int64, timestamp: UInt32)?

    /// A stage with the default parameters.
    public init() {}

    /// A stage with the parameters of ``descriptor``.
    public init(arguments: StageArguments) throws(StageError) {
        if arguments.flag("live") { delivery = .realTime }
        passesStrayBytes = !arguments.flag("whole")
    }

    /// Strips each packet that there is space for.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        let given = output.count
        defer { delivery.mark(output, from: given) }
        while !input.isEmpty && !output.isFull {
            if input[0].info.flags.contains(.hasSequence) { follow(input[0].info, context: context) }
            if let flags = DepacketizeStage.signedFlags(of: input[0]) {
                if flags.contains(.isEnd) {
                    _ = input.popFirst()
                    continue
                }
                // Within a plain stream, one such packet is damage.
                if flags.contains(.isEncrypted), knownEpoch != input[0].info.epoch {
                    throw DepacketizeStage.missingSecret
                }
            }
            guard let range = accepted(input[0]) else {
                if let packet = input.popFirst() { context.drop(packet, .malformed) }
                continue
            }
            if !input[0].isUnique {
                // What is known about a packet is shared by all its handles, and the others still have the
                // header.
                guard var copy = DepacketizeStage.copy(input[0], range, &context) else { return }
                strip(&copy)
                _ = input.popFirst()
                output.append(copy)
                continue
            }
            guard var packet = input.popFirst() else { return }
            packet.removeLast(packet.byteCount - range.upperBound)
            packet.removeFirst(range.lowerBound)
            DepacketizeStage.markRaw(packet)
            strip(&packet)
            output.append(packet)
        }
    }

    /// Tells the recorders when packets are missing before the one with `info`, or its source is another.
    @inline(__always)
    private mutating func follow(_ info: PacketInfo, context: borrowing StageContext) {
        guard let former = exchange(&last, with: (info.epoch, info.extendedSequence, info.rtpTimestamp))
        else { return }
        if info.epoch != former.epoch {
            if !info.flags.contains(.isSwitched) { context.gaps?.report(.outage, before: info.arrival) }
        } else if info.extendedSequence > former.sequence &+ 1 {
            // The clock of MPEG-TS over RTP has 90 kHz (RFC 2250 §2), but some senders leave it still.
            let ticks = Int64(Int32(bitPattern: info.rtpTimestamp &- former.timestamp))
            context.gaps?.report(
                .loss, before: info.arrival, length: Nanoseconds(max(0, ticks) * 100_000 / 9))
        }
    }

    @inline(__always)
    private func strip(_ payload: inout Packet) {
        guard stride != .plain, knownEpoch == payload.info.epoch else { return }
        var stripper = TSStripper(stride)
        stripper.strip(&payload)
    }

    /// Where the payload of `packet` lies; `nil` when it is to be dropped.
    private mutating func accepted(_ packet: borrowing Packet) -> Range<Int>? {
        guard let range = DepacketizeStage.payload(of: packet) else { return nil }
        let info = packet.info
        let isRTP = info.flags.contains(.hasSequence) && info.headerByteCount >= RTPHeader.fixedByteCount
        let isKnown = knownEpoch == info.epoch
        if isRTP, !isKnown, let found = TSStride(ofWhole: packet.bytes.extracting(range)) {
            (knownEpoch, stride) = (info.epoch, found)
            return range
        }
        if isKnown, stride != .plain { return range.count % stride.rawValue == 0 ? range : nil }
        if TSFramer.areWholePackets(packet.bytes.extracting(range)) {
            if isRTP { (knownEpoch, stride) = (info.epoch, .plain) }
            return range
        }
        guard passesStrayBytes, isRTP, knownEpoch == info.epoch else { return nil }
        let payloadType = packet.bytes.uint8(at: 1) & 0x7F
        return payloadType == RTPHeader.transportStreamPayloadType ? range : nil
    }

    @inline(__always)
    private static func signedFlags(of packet: borrowing Packet) -> SignatureExtension.Flags? {
        guard packet.info.headerByteCount == SignatureExtension.headerByteCount else { return nil }
        return SignatureExtension(parsing: packet.bytes)?.flags
    }

    private static func markRaw(_ packet: borrowing Packet) {
        packet.info.headerByteCount = 0
        packet.info.flags.remove(.hasSequence)
    }

    private static func copy(
        _ packet: borrowing Packet, _ range: Range<Int>, _ context: inout StageContext
    ) -> Packet? {
        guard var copy = context.allocate() else { return nil }
        copy.info = packet.info
        copy.append(packet.bytes.extracting(range))
        markRaw(copy)
        return copy
    }

    /// What lies between header and padding of `packet`; `nil` when nothing does.
    private static func payload(of packet: borrowing Packet) -> Range<Int>? {
        let headerByteCount = Int(packet.info.headerByteCount)
        let bytes = packet.bytes
        guard headerByteCount <= bytes.byteCount else { return nil }
        let end = bytes.byteCount - (headerByteCount > 0 ? padding(bytes) : 0)
        guard headerByteCount < end else { return nil }
        return headerByteCount..<end
    }

    /// How many bytes of padding end an RTP packet (RFC 3550 §5.1: the last byte counts them, itself
    /// included).
    private static func padding(_ bytes: RawSpan) -> Int {
        guard bytes.uint8(at: 0) & 0x20 != 0 else { return 0 }
        return Int(bytes.uint8(at: bytes.byteCount - 1))
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(DepacketizeStage.self, in: $0) }
