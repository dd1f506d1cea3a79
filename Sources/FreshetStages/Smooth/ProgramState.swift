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
    enum Change: Equatable {
        /// The PMT lists other tracks, or another PCR PID. The PIDs that have `ended` carry something else from now on.
        case tracks(ended: [UInt16])
        /// The PCR jumps.
        case clock
    }

    private struct Track: Equatable {
        var pid: UInt16
        var streamType: UInt8
        var isDVBSubtitle: Bool
    }

    /// A PCR that is further than this from its media time has jumped, even if its datagram is not marked.
    private static let jumpLimit = 10 * MediaTime.ticksPerSecond

    /// That of the first video; the null PID without one.
    private(set) var videoPID = TSPacket.nullPID
    /// True when that is MPEG-1 or MPEG-2 video.
    private(set) var isMPEGVideo = false
    /// When its current frame is decoded, as a media time.
    private(set) var frameTime: Int64?
    private(set) var reader = ProgramReader()
    private var clockPID = TSPacket.nullPID
    private var offset: Int64?
    /// The tracks of the last PMT, and space for those of the next.
    private var tracks: [Track] = []
    private var listed: [Track] = []

    var hasSeveralPrograms: Bool { reader.directory.programs.count > 1 }

    /// `nil` until a PMT and a PCR have come.
    var clock: Clock? { offset.map { Clock(pid: clockPID, offset: $0) } }

    /// True for a packet of the PAT or of the PMT.
    func isTable(_ packet: TSPacket) -> Bool { reader.wants(packet) }

    /// True for a packet of DVB subtitles that go with video.
    func isSubtitle(_ packet: TSPacket) -> Bool {
        videoPID != TSPacket.nullPID && tracks.contains { $0.isDVBSubtitle && $0.pid == packet.pid }
    }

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
        var found: (video: UInt16, clock: UInt16)?
        var next = exchange(&listed, with: [])
        defer { listed = next }
        let formerClock = clockPID
        var isMPEG = false
        reader.take(packet, bytes: bytes) { map in
            var video: UInt16?
            next.removeAll(keepingCapacity: true)
            var streams = map.streams
            while let stream = streams.next() {
                if stream.isVideo, video == nil {
                    video = stream.pid
                    isMPEG = stream.isMPEGVideo
                }
                next.append(
                    Track(pid: stream.pid, streamType: stream.streamType, isDVBSubtitle: stream.isDVBSubtitle)
                )
            }
            found = (video ?? TSPacket.nullPID, map.clockPID ?? formerClock)
        }
        guard let found, next != tracks || found.clock != clockPID else { return nil }
        videoPID = found.video
        isMPEGVideo = isMPEG
        clockPID = found.clock
        swap(&tracks, &next)
        // Packets of the former PCR PID may have PCRs, which would not be restamped any more.
        let ended = next.filter { !tracks.contains($0) }.map(\.pid)
        return .tracks(ended: ended + (formerClock == clockPID ? [] : [formerClock]))
    }
}
