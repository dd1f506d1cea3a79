internal import FreshetCore
internal import FreshetStages

/// Detects whether a transport stream is scrambled, so that a backup can take its place.
struct ScramblingWatch: ~Copyable {
    /// A source that has been silent for so long is away, and no longer counts as scrambled.
    private static let silenceLimit = Nanoseconds.seconds(3)

    private var monitor = HealthMonitor()
    private var revision = 0
    private var lastPacket = Instant.zero
    private(set) var isScrambled = false

    /// Looks at the packets of `batch`, unless they are frames. One that it has seen before does no harm.
    mutating func take(_ batch: borrowing PacketBatch, at now: Instant) {
        for index in 0..<batch.count where batch[index].unsafeAttachment == nil {
            take(batch[index], at: now)
        }
        if isScrambled, now - lastPacket >= Self.silenceLimit { monitor.restart() }
        if exchange(&revision, with: monitor.revision) != monitor.revision {
            isScrambled = monitor.health.isScrambled
        }
    }

    private mutating func take(_ packet: borrowing Packet, at now: Instant) {
        monitor.take(packet.bytes, arrival: now)
        lastPacket = now
    }
}
