package import FreshetCore

/// Tells a still screen from a jump of the clock, in a transport stream whose muxer writes nothing between two frames.
///
/// Such a stream has no audio, and the frame after the pause follows a PAT that continues the one before. Another muxer's
/// PAT, or one after a loss, does not.
package struct StillPause: Sendable {
    /// The longest pause that keeps its length, in ticks of 90 kHz: ten minutes.
    package static let longestTicks: Int64 = 600 * 90_000
    /// A live source of video alone may be silent for so long before it counts as away.
    package static let liveTimeout = Nanoseconds.seconds(60)

    /// True once a PES packet of audio has come.
    package private(set) var hasAudio = false
    private var counter: UInt8?
    /// Whether the PATs since the clock was last read have continued; `nil` without any.
    private var isContinuous: Bool?

    /// That of a stream that has not begun.
    package init() {}

    /// Takes the next packet, or at least each that begins a unit.
    package mutating func take(_ packet: TSPacket, bytes: RawSpan) {
        if packet.flags.contains(.isDiscontinuity) { isContinuous = false }
        guard packet.flags.contains(.startsUnit) else { return }
        guard packet.pid == TSPacket.programAssociationPID else {
            guard !hasAudio, let header = PESHeader(leniently: packet, bytes: bytes) else { return }
            return hasAudio = !header.isVideo && header.isPlayed(in: packet, bytes: bytes)
        }
        // A recording's segment repeats the last PAT.
        guard let last = exchange(&counter, with: packet.continuityCounter), last != packet.continuityCounter
        else { return }
        isContinuous = isContinuous != false && (last + 1) & 15 == packet.continuityCounter
    }

    /// The stream's clock is read. True if it may have paused since the last time, for up to ``longestTicks``.
    package mutating func mayHavePaused() -> Bool { isContinuous.take() == true && !hasAudio }
}
