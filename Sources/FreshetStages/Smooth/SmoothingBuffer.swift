import FreshetCore
import FreshetWire

/// Holds the TS packets that wait to be smoothed, each with the times between which it may be sent. Times are media times,
/// in ticks of 27 MHz. Null packets, and packets with nothing but a PCR, are removed.
struct SmoothingBuffer: ~Copyable {
    /// A change of the tracks or of the clock, at its position in the video's queue.
    struct Boundary {
        /// The `addedCount` of each queue at the change.
        var videoCount: Int
        var otherCount: Int
        /// The other packets that must be sent before it: those up to the last one of a track that ends there.
        var precedingCount: Int
        /// The clock behind it.
        var clock: ProgramState.Clock
        var isJump: Bool
    }

    /// The space that one more datagram may need in each queue.
    private static let reserve = 8

    var video = VideoQueue()
    var others = TimedPacketQueue()
    var boundaries = FixedRing<Boundary>(capacity: 4 * SmoothingBuffer.reserve)
    var counters = ContinuitySteps()
    /// How long before its deadline a frame may begin.
    var window: Int64
    /// True while the input is read ahead, so that what is late in it can be sent in time.
    var isAhead = false
    /// The time of the last packet, and of the last PCR.
    private(set) var end: Int64
    private(set) var lastReference: Int64
    /// True once a packet in ``others`` has had a timestamp.
    private(set) var hasAudio = false
    /// That of the packets in ``video``.
    private(set) var videoRate = MeanRate()
    /// How long the last frame may wait without any delay of the stream's clock.
    private(set) var slack: Int64 = 0
    private var program: ProgramState
    private var audio = AudioTiming()
    private var isRemuxed = false
    /// When the last packet of video came.
    private var videoEnd: Int64 = 0
    /// The media time of the last datagram that its packetizer has timed by a reference.
    private var lastTimed: Int64
    /// What is added to the times of the other packets.
    private var audioShift: Int64 = 0
    /// The latest time for the packets of the PES packet that has begun last.
    private var audioDeadline: (pid: UInt16, time: Int64)?
    /// For each PID, the `addedCount` of ``others`` after its last packet.
    private var lastCounts = [Int](repeating: 0, count: 8192)

    /// A buffer for the stream that goes on at `start`.
    init(program: ProgramState, window: Int64, start: Int64) {
        self.program = program
        self.window = window
        end = start
        lastReference = start
        lastTimed = start
    }

    var isEmpty: Bool { video.isEmpty && others.count == 0 }

    var isFull: Bool {
        min(video.freeCount, others.freeCount, boundaries.freeCount) < SmoothingBuffer.reserve
            || video.byteCount + others.byteCount >= SmoothingLimits.byteCount
    }

    /// How long before its place in the input a packet may be due.
    private var advanceLimit: Int64 { max(isAhead ? window : 0, SmoothingLimits.interval / 2) }

    /// Takes a TS packet of the datagram with `info`. False if it is none.
    mutating func take(_ bytes: RawSpan, of info: PacketInfo) -> Bool {
        guard let packet = TSPacket(parsing: bytes) else { return false }
        guard packet.pid != TSPacket.nullPID else { return true }
        if info.flags.contains(.hasClockReference) { lastTimed = info.mediaTime.ticks }
        // Freshet's muxers write a PCR in each interval. A later time is a guess from the mean rate, before a pause or
        // the end.
        let time = min(info.mediaTime.ticks, info.isRemuxed ? lastTimed + SmoothingLimits.interval : .max)
        let change = program.take(
            packet, bytes: bytes, at: time, isMarked: info.flags.contains(.isDiscontinuity))
        let reference = program.referenceTime(of: packet, near: time)
        end = max(end, time, reference ?? time)
        if reference != nil { lastReference = end }
        if let change, let clock = program.clock {
            video.close()
            var boundary = Boundary(
                videoCount: video.addedCount, otherCount: others.addedCount,
                precedingCount: others.addedCount,
                clock: clock, isJump: change == .clock)
            if case .tracks(let ended) = change {
                boundary.precedingCount = ended.map { lastCounts[Int($0)] }.max() ?? 0
            }
            boundaries.append(boundary)
        }
        let isVideo = packet.pid == program.videoPID
        let hasPayload = packet.flags.contains(.hasPayload)
        // Freshet's muxers write each frame in one piece, with stuffing only at its end.
        isRemuxed = info.isRemuxed
        if isRemuxed, !isVideo || !hasPayload { video.close() }
        let step = counters.step(to: packet)
        if hasPayload || reference == nil { append(packet, bytes: bytes, step: step) }
        if isRemuxed, packet.hasStuffing(bytes) { video.close() }
        return true
    }

    private mutating func append(_ packet: TSPacket, bytes: RawSpan, step: UInt8) {
        // Freshet's muxers write the picture of a subtitle in one piece, which is as large as a frame.
        if program.isTable(packet)
            || isRemuxed && packet.pid != program.videoPID && program.isSubtitle(packet)
        {
            videoRate.add(1, at: end)
            video.appendTable(bytes, step: step, earliest: end - window, deadline: end)
        } else if packet.pid == program.videoPID {
            if packet.flags.contains(.startsUnit) { beginFrame(packet, bytes: bytes) }
            appendVideo(packet, bytes: bytes, step: step)
        } else {
            // Between two PCRs the place of a packet says little, so audio with a short lead or none goes by its timestamp.
            if packet.flags.contains(.startsUnit) {
                let decodingTime = program.decodingTime(of: packet, bytes: bytes, near: end)
                var shift: Int64 = 0
                if let decodingTime {
                    shift = decodingTime - audio.lead(of: packet, bytes: bytes, decodedAt: decodingTime) - end
                }
                let tolerance = 2 * SmoothingLimits.interval
                let isNear = (-SmoothingLimits.longestLead...tolerance).contains(shift)
                audioShift = isNear ? max(shift, -max(tolerance, advanceLimit)) : 0
                audioDeadline = nil
                if decodingTime != nil { hasAudio = true }
                if let decodingTime, isNear {
                    others.advance(to: end + audioShift)
                    // Other muxers put several frames into a PES packet. Its end may leave an interval after its time.
                    let deadline = max(end + audioShift, decodingTime - SmoothingLimits.interval)
                    if !isRemuxed { audioDeadline = (packet.pid, deadline) }
                }
            }
            let deadline = audioDeadline.flatMap { $0.pid == packet.pid ? $0.time : nil } ?? .max
            others.append(bytes, step: step, at: min(end + audioShift, deadline))
            lastCounts[Int(packet.pid)] = others.addedCount
        }
    }

    private mutating func beginFrame(_ packet: TSPacket, bytes: RawSpan) {
        videoRate.beginFrame(at: end)
        guard program.isMPEGVideo else { return video.setDecoderBufferSize(nil) }
        let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        if let size = DecoderBufferSize.ofMPEGVideo(in: payload) { video.setDecoderBufferSize(size) }
    }

    private mutating func appendVideo(_ packet: TSPacket, bytes: RawSpan, step: UInt8) {
        let interval = SmoothingLimits.interval
        let decodingTime = program.frameTime ?? end + interval + SmoothingLimits.margin
        // A frame that has come late, or far too early, stays near its place.
        let deadline = max(
            end - advanceLimit, min(decodingTime - SmoothingLimits.margin, end + interval + window))
        let earliest = max(deadline - interval - window, min(end, decodingTime - SmoothingLimits.longestLead))
        videoEnd = end
        slack = deadline - end
        videoRate.add(1, at: end)
        video.appendVideo(
            packet, bytes: bytes, step: step, earliest: min(earliest, deadline), deadline: deadline)
    }

    /// The stream has ended. Audio must not outlast the video by so much that the video's timestamps seem to be missing.
    mutating func finish() {
        video.close()
        video.holdLastFrame(until: videoEnd - SmoothingLimits.longestFrame + SmoothingLimits.audioLead)
    }

    /// Ends a frame of another muxer that is due by `time` and has stopped growing: the start of the next frame may be far.
    mutating func closeFrame(dueBy time: Int64) {
        guard video.isOpen, !isRemuxed, video.lastDeadline ?? time <= time else { return }
        if max(end, time - SmoothingLimits.interval) - videoEnd > SmoothingLimits.interval { video.close() }
    }
}
