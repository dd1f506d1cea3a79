import FreshetCore
import FreshetWire

/// The packets that keep their time while the video is smoothed: audio, subtitles and data.
struct TimedPacketQueue: ~Copyable {
    /// How many packets have been removed.
    private(set) var removedCount = 0
    private var times = FixedRing<Int64>(capacity: 16_384)
    private var packets = ByteFIFO()
    /// The latest time that a packet was added for.
    private var latestTime = Int64.min

    var count: Int { times.count }
    var freeCount: Int { times.freeCount }
    var byteCount: Int { packets.count }
    /// The time of the last packet.
    var lastTime: Int64? { times.isEmpty ? nil : times[count - 1] }
    /// How many packets have been added.
    var addedCount: Int { removedCount + count }

    /// Adds a packet that is to be sent at `time`, or behind the one before it. Its continuity counter becomes `step`.
    mutating func append(_ bytes: RawSpan, step: UInt8, at time: Int64) {
        times.append(max(time, lastTime ?? time))
        packets.append(packet: bytes, counter: step)
        latestTime = max(latestTime, time)
    }

    /// Moves the packets that would hold up one for `time` ahead, by an interval at most. A muxer writes a PES packet of
    /// several small frames behind later frames of other tracks.
    mutating func advance(to time: Int64) {
        guard count > 0 else { return }
        let limit = max(time, latestTime - SmoothingLimits.interval)
        for index in (0..<count).reversed() {
            guard times[index] > limit else { return }
            times[index] = limit
        }
    }

    /// How many packets are to be sent before `time`.
    func count(before time: Int64) -> Int { (0..<count).first { times[$0] >= time } ?? count }

    /// True when the next packet has a PCR of `pid`.
    func hasReference(pid: UInt16) -> Bool {
        guard count > 0, let next = packets.withFirst(TSPacket.byteCount, { TSPacket(parsing: $0) }) else {
            return false
        }
        return next.pid == pid && next.flags.contains(.hasClockReference)
    }

    /// Appends the next packet to `datagram`.
    mutating func give(into datagram: inout Packet) {
        packets.withFirst(TSPacket.byteCount) { datagram.append($0) }
        packets.removeFirst(TSPacket.byteCount)
        _ = times.popFirst()
        removedCount += 1
    }
}
