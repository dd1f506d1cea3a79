import FreshetCore
import FreshetWire

/// Puts the times of a source's video frames on a timeline without jumps, and measures its rates from keyframe to keyframe.
struct SourceVideo {
    private static let second: Int64 = 90_000
    /// A picture may stand still for so long. With B-frames, the next one is then decoded as long before it is shown.
    private static let longestPause = 60 * second

    /// Bits and PES packets a second, over the last GOPs that made about a second; `nil` before.
    private(set) var rates: (bits: Int, frames: Int)?
    private var clock = CounterUnwrapper(bitCount: ClockReference.timestampBitCount)
    private var last: RenditionMuxer.Slot?
    private var measure: (start: Int64, byteCount: Int, frameCount: Int)?

    /// The slot of the frame that begins in `packet`; `nil` for a PES packet without times.
    mutating func slot(of packet: TSPacket, header: PESHeader, isKeyframe: Bool) -> RenditionMuxer.Slot? {
        guard let shown = header.presentationTime else { return nil }
        let decode = clock.unwrap(UInt64(header.decodingTime ?? shown))
        var shift = last?.shift ?? 0
        if let last, !(0...SourceVideo.longestPause).contains(decode + shift - last.decodeTime) {
            (shift, measure) = (last.decodeTime + SourceVideo.second - decode, nil)
        }
        // Encoders keep their times rising, so a damaged one would move all later frames.
        let delay = clock.peek(UInt64(shown)) - decode
        let presentation = decode + shift + ((0...SourceVideo.longestPause).contains(delay) ? delay : 0)
        let slot = RenditionMuxer.Slot(
            decodeTime: decode + shift, presentationTime: presentation, shift: shift,
            isKeyframe: isKeyframe,
            clock: packet.flags.contains(.hasClockReference) ? packet.clockReference : nil,
            isDiscontinuity: packet.flags.contains(.isDiscontinuity))
        last = slot
        measure?.frameCount += 1
        guard isKeyframe else { return slot }
        if let measure {
            let duration = Int(slot.decodeTime - measure.start)
            guard duration * 10 >= SourceVideo.second * 9 else { return slot }
            rates = (
                measure.byteCount * 720_000 / duration,
                max(1, (measure.frameCount * 90_000 + duration / 2) / duration)
            )
        }
        measure = (slot.decodeTime, 0, 0)
        return slot
    }

    /// So many bytes of the video have come.
    mutating func count(_ byteCount: Int) { measure?.byteCount += byteCount }
}
