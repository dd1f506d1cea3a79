import CFFmpeg
import FreshetCore
import FreshetWire

/// Makes the renditions of a transport stream: decodes its first video once, and encodes it at each size.
///
/// A rendition begins at the first keyframe at which the source is known to have its size and more than its bit rate.
/// A backup says nothing about the source. If it plays first, all renditions begin with it.
final class RenditionScaler {
    /// How long the other streams wait for a video that has stopped.
    static let videoTimeout = Nanoseconds.milliseconds(500)

    /// What to tell the user, until it is taken.
    var notices: [String] = []
    /// Frames that were left out because of ``lag``.
    private(set) var skippedCount = 0
    /// How long the packets that are being taken have waited. Beyond a second, video is left out until it has caught up.
    private var lag = Nanoseconds.zero
    /// When they came, and when the last packet of video did.
    private var (arrival, videoArrival) = (Instant.zero, Instant.zero)
    /// The packets that are being taken are those of the backup.
    var isOnBackup = false
    private var hasMeasuredSource = false
    /// The renditions that have begun.
    private(set) var encoders: [RenditionEncoder] = []
    private var waiting: [RenditionPlan]
    private let ffmpeg: FFmpeg
    private var finder = KeyframeFinder()
    private var video = SourceVideo()
    /// The video that the decoder and the encoders are for.
    private var stream = (pid: TSPacket.nullPID, type: UInt8(0))
    /// `nil` until the next keyframe.
    private var decoder: SourceDecoder?
    private var assembler = PESAssembler(isVideo: true, isImmediate: true)
    private var head: FrameHead?
    /// True while the PES packets that are decoded belong to a keyframe.
    private var isInKeyframe = false
    /// The slot of the frame that is being assembled.
    private var openSlot: RenditionMuxer.Slot?
    private var reported: Set<String> = []

    init(_ plans: [RenditionPlan], _ ffmpeg: FFmpeg) { (waiting, self.ffmpeg) = (plans, ffmpeg) }

    /// The packets that follow came at `arrival`, and have waited for `lag`.
    func note(arrival: Instant, lag: Nanoseconds) throws(StageError) {
        (self.arrival, self.lag) = (arrival, lag)
        if arrival - videoArrival > RenditionScaler.videoTimeout { try flush() }
    }

    /// Writes the last frame of a video that has stopped, and the packets of the other streams that wait behind it.
    func flush() throws(StageError) {
        if assembler.isAtBoundary {
            if let last = assembler.finish(isWhole: true) { try decode(last) }
            try decoder?.decodeLastFrame(encode)
        }
        for encoder in encoders { encoder.muxer.skipAll() }
    }

    /// Takes the next transport packet.
    func take(_ bytes: RawSpan) throws(StageError) {
        guard let packet = TSPacket(parsing: bytes), packet.pid != TSPacket.nullPID else { return }
        let mapCount = finder.reader.mapCount
        _ = finder.take(packet, bytes: bytes)
        let hasMap = finder.reader.mapCount != mapCount
        if (finder.pid, finder.streamType) != stream { try follow() }
        if packet.pid == finder.reader.program.mapPID, finder.streamType != RenditionTables.streamType {
            return hasMap ? copy(RenditionTables.mapPackets(of: finder)) : ()
        }
        guard finder.isVideo, packet.pid == finder.pid else {
            return encoders.isEmpty ? () : copy(bytes.withUnsafeBytes { Array($0) })
        }
        if packet.flags.contains(.hasPayload) { videoArrival = arrival }
        if packet.flags.contains(.startsUnit) {
            try takeHead(isKeyframe: false)
            head = FrameHead(first: packet)
        }
        guard head != nil else { return try takeVideo(packet, bytes: bytes, hasSlot: false) }
        head?.append(packet, bytes: bytes)
        if let isKeyframe = head?.isKeyframe(finder) { try takeHead(isKeyframe: isKeyframe) }
    }

    /// Opens the slot of the frame whose first packets are held, and takes those.
    private func takeHead(isKeyframe: Bool) throws(StageError) {
        guard let head = head.take() else { return }
        var hasSlot = false
        if let header = head.header {
            if let last = assembler.finish(isWhole: true) { try decode(last) }
            openSlot = video.slot(of: head.first, header: header, isKeyframe: isKeyframe)
            if let openSlot { try begin(openSlot) }
            hasSlot = openSlot != nil && decoder != nil
        }
        for bytes in head.packets {
            guard let packet = TSPacket(parsing: bytes.span.bytes) else { continue }
            try takeVideo(packet, bytes: bytes.span.bytes, hasSlot: exchange(&hasSlot, with: false))
        }
    }

    /// The PCR of a packet that `hasSlot` is in that.
    private func takeVideo(_ packet: TSPacket, bytes: RawSpan, hasSlot: Bool) throws(StageError) {
        if packet.flags.contains(.hasClockReference), !hasSlot {
            let isJump = packet.flags.contains(.isDiscontinuity)
            copy(
                ClockReference.packet(pid: packet.pid, ticks: packet.clockReference, isDiscontinuity: isJump))
        }
        for complete in assembler.append(packet, bytes: bytes) { try decode(complete) }
    }

    /// Writes all that is still held.
    func finish() throws(StageError) {
        try takeHead(isKeyframe: false)
        if let last = assembler.finish(isWhole: true) { try decode(last) }
        try endDecoder()
        for encoder in encoders {
            try encoder.drain()
            encoder.muxer.skipAll()
        }
    }

    private func copy(_ packets: [UInt8]) { for encoder in encoders { encoder.muxer.copy(packets) } }

    private func report(_ notice: String) { if reported.insert(notice).inserted { notices.append(notice) } }

    /// The PMT names another video.
    private func follow() throws(StageError) {
        try finish()
        stream = (finder.pid, finder.streamType)
        for encoder in encoders { encoder.muxer.pid = finder.isVideo ? finder.pid : TSPacket.nullPID }
        if !finder.isVideo {
            report("there are no renditions: the stream has no video")
        } else if finder.streamType != RenditionTables.streamType {
            report(
                "renditions are H.264 and the source is not, so some players stop at a switch; add --transcode all"
            )
        }
    }

    private func begin(_ slot: RenditionMuxer.Slot) throws(StageError) {
        if decoder != nil, !encoders.isEmpty, lag > .seconds(1) {
            report(
                "this machine is too slow to encode the renditions, so they lack frames; make fewer or smaller ones"
            )
            decoder = nil
            for encoder in encoders { encoder.muxer.skipAll() }
        }
        if slot.isKeyframe {
            let hadEncoders = !encoders.isEmpty
            // The parser still has the last keyframe, whose size may be another.
            if !hadEncoders, decoder?.track != nil { try decoder?.decodeLastFrame(encode) }
            admit()
            // A decoder that was given only keyframes would take the pictures of an open GOP in a wrong order.
            if decoder == nil ? lag < .milliseconds(300) : !hadEncoders && !encoders.isEmpty {
                decoder = try SourceDecoder(ffmpeg, streamType: stream.type)
            }
            decoder?.measuredRate = video.rates?.frames
        }
        guard decoder != nil else { return skippedCount += encoders.isEmpty ? 0 : 1 }
        for encoder in encoders { encoder.open(slot) }
    }

    /// Begins the renditions that are below the source.
    private func admit() {
        if isOnBackup {
            if hasMeasuredSource { return }
            encoders += exchange(&waiting, with: []).map {
                RenditionEncoder($0, pid: finder.pid, tables: RenditionTables.packets(of: finder))
            }
        }
        guard let height = decoder?.track?.parameters.pointee.height, let rate = video.rates?.bits else {
            return
        }
        hasMeasuredSource = true
        waiting.removeAll { plan in
            if plan.rendition.height ?? 0 > height {
                report("the rendition \(plan.rendition) is left out: the source has only \(height) lines")
            } else if plan.bitRate >= rate {
                report(
                    "the rendition \(plan.rendition) is left out while the source's video has less than its bit rate"
                )
            } else {
                encoders.append(
                    RenditionEncoder(plan, pid: finder.pid, tables: RenditionTables.packets(of: finder)))
                return true
            }
            return false
        }
    }

    private func decode(_ packet: PESPacket) throws(StageError) {
        let slot = openSlot.take()
        video.count(packet.payload.count)
        isInKeyframe = slot?.isKeyframe ?? isInKeyframe
        // While no rendition has begun, keyframes tell enough.
        guard !encoders.isEmpty || decoder?.track == nil || isInKeyframe else { return }
        try decoder?.decode(packet.payload, times: slot.map { ($0.presentationTime, $0.decodeTime) }, encode)
    }

    private func endDecoder() throws(StageError) { try decoder.take()?.decode(nil, times: nil, encode) }

    private func encode(_ picture: UnsafeMutablePointer<AVFrame>, of track: MediaTrack) throws(StageError) {
        for encoder in encoders { try encoder.encode(picture, of: track) }
    }
}
