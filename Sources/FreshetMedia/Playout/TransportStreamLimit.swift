package import FreshetCore
import FreshetWire

/// Ends a transport stream after a duration, without demuxing it.
///
/// The leading stream ends in front of a frame. The other streams may be stored after it, so they go on until they reach
/// the same time, and each completes its last PES packet.
package struct TransportStreamLimit {
    /// For so many microseconds of the leading stream the others are awaited.
    private static let overrun: Int64 = 1_000_000

    /// True once all streams have ended.
    package private(set) var isReached = false
    private var microseconds: Int64
    private var cutter = StreamCutter(lengthMicroseconds: nil)
    /// The presentation time of the first frame that is left out, in ticks of 90 kHz.
    private var endTime: Int64?
    /// The PIDs of the other streams that have not ended.
    private var running: Set<UInt16> = []

    package init(microseconds: Int64) { self.microseconds = microseconds }

    /// How much of the duration is left.
    var remaining: Int64 { max(1, microseconds - (cutter.playedMicroseconds ?? 0)) }

    /// Leaves no more than `limit` of the duration.
    package mutating func shorten(to limit: Int64) { microseconds -= max(0, remaining - limit) }

    /// Removes the TS packets of `packet` that lie beyond the duration. Nobody else may share it.
    package mutating func trim(_ packet: inout Packet) {
        let bytes = UnsafeMutableRawBufferPointer(rebasing: packet.unsafeWritableBytes[..<packet.byteCount])
        packet.setByteCount(keep(bytes))
    }

    /// Moves the packets of `bytes` that belong to the duration to the front, and returns their byte count.
    mutating func keep(_ bytes: UnsafeMutableRawBufferPointer) -> Int {
        guard bytes.count % TSPacket.byteCount == 0 else { return endTime == nil ? bytes.count : 0 }
        var keptCount = 0
        for offset in stride(from: 0, to: bytes.count, by: TSPacket.byteCount) {
            let packet = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + TSPacket.byteCount])
            guard admits(packet) else { continue }
            if keptCount < offset {
                UnsafeMutableRawBufferPointer(rebasing: bytes[keptCount...]).copyMemory(from: packet)
            }
            keptCount += TSPacket.byteCount
        }
        return keptCount
    }

    private mutating func admits(_ bytes: UnsafeRawBufferPointer) -> Bool {
        _ = cutter.cutsBefore(bytes)
        guard let packet = TSPacket(parsing: bytes.bytes) else { return endTime == nil }
        let time = PESHeader(leniently: packet, bytes: bytes.bytes)?.presentationTime
        // Times are rounded.
        let excess = (cutter.playedMicroseconds ?? 0) + 1000 - microseconds
        guard let end = endTime ?? (excess >= 0 ? time ?? 0 : nil) else {
            if time != nil, !cutter.isInFrame { running.insert(packet.pid) }
            return true
        }
        endTime = end
        if let time {
            // The times of another program's clock are further off.
            let early = ClockReference.step(from: time * 300, to: end * 300) / 27
            if !(1...2 * TransportStreamLimit.overrun).contains(early) { running.remove(packet.pid) }
        }
        if running.isEmpty || excess >= TransportStreamLimit.overrun { isReached = true }
        return !isReached && running.contains(packet.pid)
    }
}
