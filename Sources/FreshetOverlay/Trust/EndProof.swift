internal import FreshetCore
internal import FreshetWire

/// Decides when a signed stream is over. Anybody can write a BYE, so one counts only after a signed end packet.
struct EndProof {
    /// A BYE may overtake the end packets. It is taken for forged when none has followed for so long, beyond the latency.
    private static let timeout = Nanoseconds.seconds(1)

    /// When the stream ends though no BYE has counted; `nil` before an end packet, and once that time has come.
    private(set) var deadline: Instant?
    /// The number of an end packet.
    private var endSequence: Int64?
    private var unproven: (sender: PeerAddress, due: Instant, count: Int)?
    private let latency: Nanoseconds

    /// A stream whose missing packets are waited for during `latency`.
    init(latency: Nanoseconds) { self.latency = latency }

    /// Another stream begins.
    mutating func reset() { (deadline, endSequence) = (nil, nil) }

    /// An authentic end packet has come.
    mutating func noteEnd(_ sequence: Int64, now: Instant) {
        guard endSequence == nil else { return }
        (endSequence, unproven) = (sequence, nil)
        deadline = now + StreamEnding.grace + latency
    }

    /// How many bytes of the RTCP `datagram` come before a BYE for `ssrc` that does not count; all, if it has none.
    mutating func provenByteCount(of datagram: RawSpan, from sender: PeerAddress, ssrc: UInt32?, now: Instant)
        -> Int
    {
        guard endSequence == nil, var parts = CompoundPacket(parsing: datagram) else {
            return datagram.byteCount
        }
        var offset = 0
        while let part = parts.next() {
            // Before the first packet, a report is kept to be read later.
            if ssrc == nil, part.byeCount > 0 { return offset }
            if let ssrc, part.isBye(for: ssrc) {
                doubt(sender, now: now)
                return offset
            }
            offset += part.bytes.byteCount
        }
        return datagram.byteCount
    }

    /// False when a parent's `datagram` says that the stream ends, and no end packet agrees.
    mutating func isProven(_ datagram: RawSpan, from sender: PeerAddress, now: Instant) -> Bool {
        guard var parts = CompoundPacket(parsing: datagram, allowsReducedSize: true) else { return true }
        while let part = parts.next() {
            guard let heartbeat = Heartbeat(part), heartbeat.flags.contains(.isEnding) else { continue }
            let distance = endSequence.map { (heartbeat.highestSequence &- $0).magnitude } ?? .max
            if distance < SignatureExtension.endPacketCount { continue }
            doubt(sender, now: now)
            return false
        }
        return true
    }

    private mutating func doubt(_ sender: PeerAddress, now: Instant) {
        unproven = unproven ?? (sender, now + EndProof.timeout + latency, 0)
        unproven?.count += 1
    }

    /// The BYEs that have turned out to be forged, and who sent the first.
    mutating func takeForged(now: Instant) -> (sender: PeerAddress, count: Int)? {
        guard let forged = unproven, forged.due <= now else { return nil }
        unproven = nil
        return (forged.sender, forged.count)
    }

    /// True once, when ``deadline`` has passed and no datagram waits to be read.
    mutating func takeEnd(isDrained: Bool, now: Instant) -> Bool {
        guard let due = deadline, due <= now else { return false }
        deadline = isDrained ? nil : now + .milliseconds(5)
        return isDrained
    }
}
