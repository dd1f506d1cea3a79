import FreshetCore
import FreshetWire

/// Finds where a transport stream can be cut so that what follows plays alone: in front of the packet that
/// begins a keyframe of the first programme's video (of its first stream with frames where it has no video).
public struct StreamCutter {
    /// Microseconds of stream that went by, from the beginning to the last frame that has begun; `nil` before one has.
    var playedMicroseconds: Int64? { latest == nil ? nil : playedTicks * 100 / 9 }
    /// The last PAT and PMT: what a new file begins with.
    public var tables: [UInt8] { reader.tables }
    private let length: Int64
    private var reader = ProgramReader()
    private var leader = Leader()
    /// The latest decoding time, and how much was played, in all and before the last cut, in 90 kHz ticks.
    private var latest: Int64?
    private var playedTicks: Int64 = 0
    private var cutTicks: Int64 = 0
    private var isAfterOutage = false
    /// A longer step than one of these, forwards or backwards, is a jump of the clock.
    private static let longestStep: Int64 = 10 * 90_000
    private static let longestStepBack: Int64 = 90_000
    private var clock = CounterUnwrapper(bitCount: ClockReference.timestampBitCount)

    /// A cutter of parts of at least `lengthMicroseconds`; `nil` for one that only tells how much is played.
    public init(lengthMicroseconds: Int64?) { length = lengthMicroseconds.map { $0 * 9 / 100 } ?? .max }

    /// Looks at the next packet; true when a new part begins with it.
    public mutating func cutsBefore(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let packet = TSPacket(parsing: bytes.bytes) else { return false }
        if reader.wants(packet) { noteTables(packet, bytes.bytes) }
        guard packet.pid == leader.pid, packet.flags.contains(.startsUnit) else { return false }
        let payload = bytes.bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        guard let header = PESHeader(parsing: payload),
            let time = header.decodingTime ?? header.presentationTime
        else { return false }
        let now = clock.unwrap(UInt64(time))
        if isAfterOutage { (latest, isAfterOutage) = (now, false) }
        // What a clock jumps by was not played.
        let step = now - (latest ?? now)
        if (0...StreamCutter.longestStep).contains(step) { playedTicks += step }
        latest = step < -StreamCutter.longestStepBack ? now : max(latest ?? now, now)
        guard playedTicks - cutTicks >= length,
            packet.flags.contains(.isRandomAccess) || beginsKeyframe(payload, from: header.headerByteCount)
        else { return false }
        cutTicks = playedTicks
        return true
    }

    /// Ends the part at an outage, which does not count as played.
    mutating func cutAtOutage() { (cutTicks, isAfterOutage) = (playedTicks, true) }

    private mutating func noteTables(_ packet: TSPacket, _ bytes: RawSpan) {
        var found = leader
        reader.take(packet, bytes: bytes) { found = Leader(of: $0) }
        leader = found
    }

    /// True when a decoder can start with what begins here: parameter sets or an IDR picture (H.264, HEVC), a
    /// sequence header (MPEG video). Audio always can.
    private func beginsKeyframe(_ payload: RawSpan, from start: Int) -> Bool {
        if !leader.isVideo { return true }
        var place = start
        while let next = payload.nextUnit(from: place) {
            let unit = payload.uint8(at: next)
            switch leader.streamType {
            case 0x1B: if unit & 0x1F == 5 || unit & 0x1F == 7 { return true }
            case 0x24: if (16...21).contains(unit >> 1 & 0x3F) || unit >> 1 & 0x3F == 32 { return true }
            case 0x10: if unit == 0xB0 { return true }
            default: if unit == 0xB3 { return true }
            }
            place = next
        }
        return false
    }

    /// The stream by whose frames the programme is cut.
    private struct Leader {
        var pid = TSPacket.nullPID
        var streamType: UInt8 = 0
        var isVideo = false

        /// None yet.
        init() {}

        /// The first video of `map`, or where it has none its first stream of frames.
        init(of map: borrowing TableSection) {
            var streams = map.streams
            while !isVideo, let stream = streams.next() {
                guard pid == TSPacket.nullPID || stream.isVideo, !stream.carriesSections else { continue }
                pid = stream.pid
                streamType = stream.streamType
                isVideo = stream.isVideo
            }
        }
    }
}
