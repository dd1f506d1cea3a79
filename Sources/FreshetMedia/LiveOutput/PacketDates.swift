package import FreshetCore

/// Dates the packets of a channel for its viewers' earliest times.
///
/// A packet has the time at which it leaves the channel's buffers. But a receiver holds the first packets of a sender until
/// that has passed probation, which may take seconds, so those have the time of their arrival.
package struct PacketDates {
    /// The sender, and when its first packet has left the buffers.
    private var sender: (epoch: UInt32, start: Instant)?
    private var latest = Instant.zero

    /// Dates before the first packet.
    package init() {}

    /// The date of the next packet, which has come at `arrival` from the sender with `epoch`. Dates never go back.
    package mutating func date(arrival: Instant, epoch: UInt32, now: Instant) -> Instant {
        let start = sender?.epoch == epoch ? sender?.start ?? now : now
        sender = (epoch, start)
        latest = max(latest, arrival < start ? arrival : now)
        return latest
    }
}
