import FreshetCore
import FreshetWire

/// Follows the bit rate of each audio track, and says how long before its DTS a frame is planned to begin.
struct AudioTiming {
    /// The last PES packet of a PID.
    private struct Frame {
        let pid: UInt16
        let time: Int64
        let byteCount: Int
        let bufferSize: Int?
    }

    private static let trackLimit = 16
    /// A frame is whole after its own duration, and after this time at the latest if it is short.
    private static let margin = 5 * SmoothingLimits.millisecond
    private static let leastLead = 25 * SmoothingLimits.millisecond

    private var frames: [Frame] = []
    private var lead = AudioLead(usual: SmoothingLimits.audioLead)

    init() { frames.reserveCapacity(AudioTiming.trackLimit) }

    /// The lead of the frame that begins in `packet`, and is decoded at `time`.
    mutating func lead(of packet: TSPacket, bytes: RawSpan, decodedAt time: Int64) -> Int64 {
        let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        guard let header = PESHeader(parsing: payload) else { return lead.ticks }
        let size = DecoderBufferSize.ofAudio(in: payload)
        let frame = Frame(pid: packet.pid, time: time, byteCount: header.packetLength + 6, bufferSize: size)
        guard let index = frames.firstIndex(where: { $0.pid == packet.pid }) else {
            if frames.count == AudioTiming.trackLimit { frames.removeFirst() }
            frames.append(frame)
            return lead.ticks
        }
        let last = exchange(&frames[index], with: frame)
        let duration = time - last.time
        lead.note(
            byteCount: last.byteCount, duration: duration, bufferSize: last.bufferSize, allowance: duration,
            least: max(duration + AudioTiming.margin, AudioTiming.leastLead))
        return lead.ticks
    }
}
