import FreshetCore
import FreshetWire

/// What smoothing must know of a stream's program: its PIDs, and how its PCR relates to the packets' media times.
struct ProgramState {
    /// The clock of a part of the stream.
    struct Clock: Equatable {
        var pid: UInt16
        /// The PCR minus the media time, in ticks of 27 MHz.
        var offset: Int64
    }

    /// What a packet changes.
    enum Change {
        /// The PMT lists other tracks, or another PCR PID.
        case tracks
        /// The PCR jumps.
        case clock
    }

    /// A PCR that is further than this from its media time has jumped, even if its datagram is not marked.
    private static let jumpLimit = 10 * MediaTime.ticksPerSecond

    /// That of the first video; the null PID without one.
    private(set) var videoPID = TSPacket.nullPID
    /// When its current frame is decoded, as a media time.
    private(set) var frameTime: Int64?
    private(set) var hasSeveralPrograms = false
    private(set) var reader = ProgramReader()
    private var clockPID = TSPacket.nullPID
    private var offset: Int64?
    /// A hash of the types and PIDs in the PMT.
    private var trackList: UInt64 = 0

    /// `nil` until a PMT and a PCR have come.
    var clock: Clock? { offset.map { Clock(pid: clockPID, offset: $0) } }

    /// True for a packet of the PAT or of the PMT.
    func isTable(_ packet: TSPacket) -> Bool { reader.wants(packet) }

    /// The media time of the PCR in `packet`, which is near `time`; `nil` if it has none of this clock.
    func referenceTime(of packet: TSPacket, near time: Int64) -> Int64? {
        hasReference(packet) ? mediaTime(of: packet.clockReference, near: time) : nil
    }

    /// The media time at which the frame is decoded that begins in `packet`, which is near `time`.
    func decodingTime(of packet: TSPacket, bytes: RawSpan, near time: Int64) -> Int64? {
        guard packet.flags.contains(.startsUnit), packet.scrambling == 0,
            let header = PESHeader(parsing: bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)),
            let stamp = header.decodingTime ?? header.presentationTime
        else { return nil }
        return mediaTime(of: stamp * 300, near: time)
    }

    /// The media time at which the PCR has the wrapped `value`.
    private func mediaTime(of value: Int64, near time: Int64) -> Int64? {
        offset.map { time + ClockReference.step(from: time + $0, to: value) }
    }

    /// Takes a packet of a datagram at `time`. That datagram `isMarked` if its clock jumps.
    mutating func take(_ packet: TSPacket, bytes: RawSpan, at time: Int64, isMarked: Bool) -> Change? {
        if isTable(packet) { return takeTable(packet, bytes: bytes) }
        let change = hasReference(packet) ? takeReference(packet, at: time, isMarked: isMarked) : nil
        if packet.pid == videoPID, packet.flags.contains(.startsUnit) {
            frameTime = decodingTime(of: packet, bytes: bytes, near: time)
        }
        return change
    }

    private mutating func takeReference(_ packet: TSPacket, at time: Int64, isMarked: Bool) -> Change? {
        if let own = referenceTime(of: packet, near: time), !packet.flags.contains(.isDiscontinuity) {
            // A marked datagram may also have PCRs from before and after the one that jumps.
            let limit = isMarked ? SmoothingLimits.margin : ProgramState.jumpLimit
            if abs(own - time) <= limit { return nil }
        }
        return exchange(&offset, with: packet.clockReference - time) == nil ? nil : .clock
    }

    private func hasReference(_ packet: TSPacket) -> Bool {
        packet.pid == clockPID && packet.flags.contains(.hasClockReference)
            && !packet.flags.contains(.hasTransportError)
    }

    private mutating func takeTable(_ packet: TSPacket, bytes: RawSpan) -> Change? {
        if packet.pid == TSPacket.programAssociationPID, packet.flags.contains(.startsUnit) {
            let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
            if let table = TableSection.first(inPayload: payload) {
                var count = 0
                for index in 0..<table.programCount where table.program(at: index)?.programNumber != 0 {
                    count += 1
                }
                hasSeveralPrograms = count > 1
            }
        }
        var found = (video: videoPID, clock: clockPID, list: trackList)
        reader.take(packet, bytes: bytes) { map in
            found = (TSPacket.nullPID, map.clockPID ?? TSPacket.nullPID, UInt64(map.clockPID ?? 0))
            var streams = map.streams
            while let stream = streams.next() {
                if stream.isVideo, found.video == TSPacket.nullPID { found.video = stream.pid }
                found.list =
                    found.list &* 0x1_0000_01B3 &+ (UInt64(stream.streamType) << 16 | UInt64(stream.pid))
            }
        }
        videoPID = found.video
        if found.clock != TSPacket.nullPID { clockPID = found.clock }
        return exchange(&trackList, with: found.list) == found.list ? nil : .tracks
    }
}
