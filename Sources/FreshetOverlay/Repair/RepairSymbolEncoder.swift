internal import FreshetCoding
internal import FreshetCore
internal import FreshetWire

/// Answers NACKs with RLC repair symbols (RFC 8681). Each covers all that a peer misses at the moment, so each that arrives
/// recovers any one of those packets.
///
/// The window of a repair symbol runs from the oldest to the newest missing packet; what the peer has of it falls out at
/// its side. Packets are taken into the coder only when a window needs them.
struct RepairSymbolEncoder: ~Copyable {
    private struct Wanted {
        var sequence: Int64
        var end: Instant
        var peer: UInt32
    }

    /// The most packets in a window: bounds the work of a repair symbol.
    static let windowLimit = 256
    private static let wantedLimit = 512

    private var encoder: RLCEncoder
    private var wanted: [Wanted] = []
    private let ssrc: UInt32
    private var number: UInt16
    private var key: UInt16 = 0

    /// A maker for packets of up to `packetByteCount` bytes; its RTP packets have the given SSRC and numbers.
    init(packetByteCount: Int, ssrc: UInt32, firstNumber: UInt16) {
        encoder = RLCEncoder(
            maximumWindow: RepairSymbolEncoder.windowLimit, symbolByteCount: packetByteCount + 2)
        self.ssrc = ssrc
        number = firstNumber
        wanted.reserveCapacity(RepairSymbolEncoder.wantedLimit)
    }

    /// Forgets what is wanted: another stream.
    mutating func reset() { wanted.removeAll(keepingCapacity: true) }

    /// `peer` misses `sequence` and can use repair symbols until `end`.
    mutating func want(_ sequence: Int64, peer: UInt32, until end: Instant, now: Instant) {
        if wanted.count >= RepairSymbolEncoder.wantedLimit { wanted.removeAll { $0.end <= now } }
        if wanted.count >= RepairSymbolEncoder.wantedLimit { return }
        wanted.append(Wanted(sequence: sequence, end: end, peer: peer))
    }

    /// From the oldest to the newest packet that `peer` wants at `now`; `nil` when it wants none.
    mutating func window(of peer: UInt32, now: Instant) -> ClosedRange<Int64>? {
        wanted.removeAll { $0.end < now }
        var first = Int64.max
        var last = Int64.min
        for entry in wanted where entry.peer == peer {
            first = min(first, entry.sequence)
            last = max(last, entry.sequence)
        }
        if first > last { return nil }
        return first...min(last, first &+ Int64(RepairSymbolEncoder.windowLimit) &- 1)
    }

    /// Writes an RTP packet with a repair symbol over `window` into `packet`, which is empty; false when a packet of it is
    /// not kept.
    mutating func write(
        _ window: ClosedRange<Int64>, from history: borrowing RepairHistory, into packet: inout Packet
    ) -> Bool {
        // The coder passes over those that it has: windows of different peers may lie anywhere.
        for sequence in window { _ = history.withPacket(sequence) { encoder.add($0) } }
        key &+= 1
        number &+= 1
        var length = 0
        let space = packet.spareByteCount
        packet.append(byteCount: space) { bytes in
            RTPHeader.write(
                payloadType: RLCRepairHeader.payloadType, sequenceNumber: number, timestamp: 0, ssrc: ssrc,
                into: &bytes)
            var body = bytes._mutatingExtracting(droppingFirst: RTPHeader.fixedByteCount)
            length = encoder.repair(
                first: window.lowerBound, count: window.count, key: key, density: 15, into: &body)
        }
        if length == 0 { return false }
        packet.removeLast(space - RTPHeader.fixedByteCount - length)
        return true
    }
}
