internal import FreshetWire

/// Distinguishes a stream from noise by whether a sender's datagrams continue each other.
///
/// An RTP packet continues the one before it if their sequence numbers are close (RFC 3550 A.1). A raw datagram does if it
/// has TS packets of a PID that came recently.
struct StreamCoherence {
    private static let sequenceWindow = 100
    private static let scoreLimit = 16
    /// A run of sync bytes fits every alignment, so it shows no packet.
    private static let syncRun: UInt32 = 0x4747_4747

    /// Rises by two for a datagram that continues the others, and falls by one for any other.
    private(set) var score = 0
    private var lastNumber: UInt16?
    private var recentPIDs = SIMD16<UInt16>(repeating: .max)
    private var pidCount = 0

    /// True unless most of the evidence is against a stream.
    var isCoherent: Bool { score >= 0 }
    /// True when many datagrams have shown a stream.
    var isProven: Bool { score >= StreamCoherence.scoreLimit }
    /// True when many datagrams have shown that the sender has no stream.
    var isNoise: Bool { score <= -StreamCoherence.scoreLimit / 2 }

    /// Takes the sender's next datagram, with its `header` if it is RTP.
    mutating func note(_ bytes: RawSpan, _ header: RTPHeader?) {
        let continues = if let header { continues(header) } else { continues(raw: bytes) }
        guard let continues else { return }
        score =
            continues
            ? min(score + 2, StreamCoherence.scoreLimit) : max(score - 1, -StreamCoherence.scoreLimit)
    }

    /// `nil` for the first packet and for a duplicate.
    private mutating func continues(_ header: RTPHeader) -> Bool? {
        defer { lastNumber = header.sequenceNumber }
        guard let lastNumber, lastNumber != header.sequenceNumber else { return nil }
        return Int16(truncatingIfNeeded: header.sequenceNumber &- lastNumber).magnitude
            <= StreamCoherence.sequenceWindow
    }

    /// `nil` for the first datagram that has packets. Packets may cross the borders of datagrams.
    private mutating func continues(raw bytes: RawSpan) -> Bool? {
        let earlierPIDs = recentPIDs
        let isFirst = pidCount == 0
        let end = max(0, bytes.byteCount - 3)
        for stride in TSStride.allCases {
            for first in 0..<min(stride.rawValue, end) where stride.hasSyncBytes(bytes, from: first) {
                var hasRecurred = false
                for offset in Swift.stride(from: first, to: end, by: stride.rawValue)
                where bytes.uint32(at: offset) != StreamCoherence.syncRun {
                    let pid = TSPacket.pid(of: bytes, at: offset)
                    if any(earlierPIDs .== pid) { hasRecurred = true }
                    remember(pid)
                }
                if hasRecurred { return true }
            }
        }
        return isFirst && pidCount > 0 ? nil : false
    }

    private mutating func remember(_ pid: UInt16) {
        if any(recentPIDs .== pid) { return }
        recentPIDs[pidCount % recentPIDs.scalarCount] = pid
        pidCount += 1
    }
}
