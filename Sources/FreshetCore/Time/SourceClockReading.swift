/// What the source's RTP clock has shown at an instant of this host's clock.
package struct SourceClockReading: Equatable, Sendable {
    /// An older reading is not used: clocks that are 0.1 % apart have drifted by 5 ms since.
    package static let lifetime = Nanoseconds.seconds(5)

    /// The stream whose clock it is.
    package var ssrc: UInt32
    /// The RTP timestamp that the source sends at ``instant``.
    package var timestamp: UInt32
    /// When the clock has shown that.
    package var instant: Instant

    /// A reading with these members.
    package init(ssrc: UInt32, timestamp: UInt32, instant: Instant) {
        self.ssrc = ssrc
        self.timestamp = timestamp
        self.instant = instant
    }

    /// True if it tells the clock of the stream `ssrc` at `now`.
    package func holds(for ssrc: UInt32, at now: Instant) -> Bool {
        ssrc == self.ssrc && now - instant < SourceClockReading.lifetime
    }

    /// When the source has sent `timestamp`, which is within six hours of this reading.
    package func instant(of timestamp: UInt32) -> Instant {
        instant + Nanoseconds(Int64(Int32(bitPattern: timestamp &- self.timestamp)) * 100_000 / 9)
    }

    /// The timestamp that the source sends at `time`.
    package func timestamp(at time: Instant) -> UInt32 {
        timestamp &+ UInt32(truncatingIfNeeded: (time - instant).count / 1000 * 9 / 100)
    }
}
