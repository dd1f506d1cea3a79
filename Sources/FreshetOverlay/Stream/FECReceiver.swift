internal import FreshetCoding
internal import FreshetCore
internal import FreshetWire

/// Decodes FEC beside the stream, and gives back packets that were lost.
///
/// Packets are learned from the stream's first on, so that the first FEC packet finds those that it protects. When
/// ``probation`` packets have come without any, the decoders and their memory are given up, and a packet costs one
/// comparison until FEC comes after all.
struct FECReceiver: ~Copyable {
    private var window: RLCDecoder?
    private var matrix: ParityRecoverer?
    /// Packets are learned.
    private var isLearning = true
    private var hasHeardWindow = false
    private var hasHeardMatrix = false
    /// Packets still learned in the hope of FEC.
    private var hope = FECReceiver.probation
    /// The first packet learned. Those before it came when nobody listened for FEC, or before this receiver did: what is
    /// found of them is not wanted.
    private var firstSequence: Int64?
    private var epoch: UInt32 = 0

    /// Two matrices of the largest size, and more than most windows.
    private static let probation = 256
    private static let packetByteCount = 1472

    /// Without `hasProbation`, packets are learned only once FEC has come. That saves up to 800 kB at the start, and leaves
    /// the packets before the first FEC packet unprotected.
    init(hasProbation: Bool) {
        if !hasProbation { (isLearning, hope) = (false, 0) }
    }

    /// Learns a packet of the stream, by whichever path it came.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet) {
        if isLearning, !packet.info.flags.contains(.isFromParity) { learn(packet) }
    }

    private mutating func learn(_ packet: borrowing Packet) {
        if firstSequence == nil || packet.info.epoch != epoch {
            firstSequence = packet.info.extendedSequence
            epoch = packet.info.epoch
        }
        if hope > 0 {
            if window == nil { makeWindow() }
            if matrix == nil { makeMatrix() }
            hope -= 1
            if hope == 0 { giveUp() }
        }
        window?.addSource(packet)
        matrix?.addSource(packet)
    }

    private mutating func makeWindow() {
        window = RLCDecoder(
            window: RLCDecoder.usualWindow, symbolByteCount: FECReceiver.packetByteCount + 2,
            trustsRepairs: false)
    }

    private mutating func makeMatrix() {
        matrix = ParityRecoverer(packetByteCount: FECReceiver.packetByteCount)
    }

    /// No FEC has come of one kind, or of none: no more is learned for it.
    private mutating func giveUp() {
        if !hasHeardWindow { window = nil }
        if !hasHeardMatrix { matrix = nil }
        isLearning = hasHeardWindow || hasHeardMatrix
    }

    /// Takes an FEC datagram, wherever it came.
    mutating func take(_ bytes: RawSpan, context: inout StageContext) {
        context.counters.add(.parityIn)
        guard bytes.byteCount >= RTPHeader.fixedByteCount else { return context.counters.add(.malformed) }
        if bytes.uint8(at: 1) & 0x7F == RLCRepairHeader.payloadType {
            guard RTPHeader(parsing: bytes) != nil else { return context.counters.add(.malformed) }
            takeRepair(bytes.extracting(droppingFirst: RTPHeader.fixedByteCount), context: &context)
        } else {
            takeParity(bytes, context: &context)
        }
    }

    private mutating func takeRepair(_ bytes: RawSpan, context: inout StageContext) {
        guard RLCRepairHeader(parsing: bytes) != nil else { return context.counters.add(.malformed) }
        if window == nil { makeWindow() }
        hasHeardWindow = true
        isLearning = true
        let former = window?.totals.malformed ?? 0
        window?.addRepair(bytes)
        // Before the first packet of the stream there is nothing to hold a repair against.
        if window?.highest != nil {
            context.counters.add(.malformed, (window?.totals.malformed ?? 0) - former)
        }
    }

    private mutating func takeParity(_ bytes: RawSpan, context: inout StageContext) {
        guard ParityHeader(parsing: bytes) != nil else { return context.counters.add(.malformed) }
        if matrix == nil { makeMatrix() }
        hasHeardMatrix = true
        isLearning = true
        let former = matrix?.totals.malformed ?? 0
        matrix?.addParity(bytes)
        if matrix?.highest != nil {
            context.counters.add(.malformed, (matrix?.totals.malformed ?? 0) - former)
        }
    }

    /// The source says that it has sent packet `sequence`. Until then, or until a later one has come, a packet is not
    /// recovered: FEC may come from another program of the source's host.
    mutating func noteSent(_ sequence: Int64) {
        window?.noteSent(sequence)
        matrix?.noteSent(sequence)
    }

    /// The next packet that was recovered; `nil` when there is none. Its arrival and epoch are for the caller to set.
    mutating func next(context: inout StageContext) -> Packet? {
        while isLearning, window?.hasRecovered == true || matrix?.hasRecovered == true,
            var packet = context.allocate()
        {
            guard let sequence = window?.nextRecovered(into: &packet) ?? matrix?.nextRecovered(into: &packet)
            else { return nil }
            if sequence >= firstSequence ?? .min { return packet }
        }
        return nil
    }
}
