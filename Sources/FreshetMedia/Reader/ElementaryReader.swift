import CFFmpeg
import FreshetCore
import FreshetWire

/// Turns the TS packets of one elementary stream into frames with complete times.
final class ElementaryReader {
    /// A browser may give up at a damaged frame. More than so many in a row mean that the counters are wrong.
    private static let dropLimit = 3
    /// The PCR must run so long without a packet of the stream for its last frame to count as complete.
    private static let pauseTicks = ProgramClock.second / 2

    let listed: StreamListing.Stream
    /// The number by which its frames name it.
    let number: Int
    let follower: StreamFollower
    var clock: ProgramClock
    /// False for a stream that is read only to find its codec.
    var isSelected = true
    /// True for TrueHD and for AC-3 on one PID, as on a Blu-ray disc.
    var sharesPID = false
    /// True once a PES packet has come.
    private(set) var hasBegun = false
    /// Runs until a frame is described.
    private(set) var probe: CodecProbe?
    /// The codec that the probe has found, if the PMT names another.
    private(set) var probedCodec: AVCodecID?
    private let isLive: Bool
    private let parser: FrameParser
    private var assembler: PESAssembler
    private var times: DecodeTimes
    private var pictureTimes = PictureTimes()
    private var damagedCount = 0
    /// The decoding times of the last PES packet and of the last frame.
    private var lastStamp: Int64?
    private var lastDecode: Int64?
    /// The PCR at the last TS packet; `nil` once that is flushed.
    private var lastArrival: Int64?

    /// A reader of `listed`. One that `isLive` gives each frame with its last packet, and leaves out damaged ones.
    init(_ listed: StreamListing.Stream, number: Int, clock: ProgramClock, isLive: Bool) throws(StageError) {
        let track = listed.track
        self.listed = listed
        self.number = number
        self.clock = clock
        self.isLive = isLive
        follower = StreamFollower(track, stream: number, isLate: true)
        parser = try FrameParser(
            track.ffmpeg, track.parameters, timeBase: track.timeBase, isImmediate: isLive)
        follower.parser = parser
        assembler = PESAssembler(isImmediate: isLive && track.isVideo)
        times = DecodeTimes(track.ffmpeg)
        let isOftenWrong = [AV_CODEC_ID_MP3, AV_CODEC_ID_AAC, AV_CODEC_ID_AAC_LATM].contains(track.codec)
        if listed.isUnidentified || isOftenWrong { probe = CodecProbe() }
    }

    /// Adds the stream's next TS packet, and appends the frames that it completes to `ready`.
    func append(_ packet: TSPacket, bytes: RawSpan, ready: inout [TrackFrame]) throws(StageError) {
        guard packet.flags.contains(.hasPayload), !listed.isUnidentified || probe != nil else { return }
        lastArrival = clock.run?.upperBound
        for complete in assembler.append(packet, bytes: bytes) { try read(complete, ready: &ready) }
    }

    /// Goes on where `other` has found this reader's codec on the same PID.
    func resume(after other: ElementaryReader, ready: inout [TrackFrame]) throws(StageError) {
        probe = nil
        assembler = other.assembler
        for packet in other.probe?.packets ?? [] { try read(packet, ready: &ready) }
    }

    /// Appends the last frame before a pause, when the PCR has run past it. Only the next frame would show its end.
    func flushIfPaused(ready: inout [TrackFrame]) throws(StageError) {
        guard listed.track.isPlayed, let run = clock.run, let arrival = lastArrival, run.contains(arrival),
            run.upperBound - max(arrival, lastStamp ?? arrival) > ElementaryReader.pauseTicks,
            assembler.isAtBoundary || listed.track.isVideo
        else { return }
        try flush(isWhole: true, ready: &ready)
    }

    /// Appends the last picture so far, if it is complete.
    func flushPicture(ready: inout [TrackFrame]) throws(StageError) {
        if listed.track.isVideo, assembler.isAtBoundary { try flush(isWhole: true, ready: &ready) }
    }

    /// The stream has ended: appends the frames that are still held.
    func finish(ready: inout [TrackFrame]) throws(StageError) {
        try flush(isWhole: false, ready: &ready)
        try follower.finish(ready: &ready)
    }

    private func flush(isWhole: Bool, ready: inout [TrackFrame]) throws(StageError) {
        lastArrival = nil
        if let last = assembler.finish(isWhole: isWhole) { try read(last, ready: &ready) }
        for frame in try parser.flush() { try follow(frame, ready: &ready) }
    }

    private func read(_ packet: PESPacket, ready: inout [TrackFrame]) throws(StageError) {
        let track = listed.track
        hasBegun = true
        if sharesPID, packet.payload.starts(with: [0x0B, 0x77]) != (track.codec == AV_CODEC_ID_AC3) {
            return
        }
        if let found = probe?.append(packet, track.ffmpeg), found != track.codec { probedCodec = found }
        if probedCodec != nil { return }
        if probe?.isExhausted == true || (track.isPlayed && follower.track.isKnown) { probe = nil }
        damagedCount = packet.isDamaged ? damagedCount + 1 : 0
        if listed.isUnidentified || (isLive && (1...ElementaryReader.dropLimit).contains(damagedCount)) {
            return
        }
        let sample = try Sample(track.ffmpeg, bytes: packet.payload)
        if let stamps = packet.times {
            sample.packet.pointee.dts = clock.time(of: stamps.decode, isPlayed: track.isPlayed)
            sample.packet.pointee.pts = clock.time(of: stamps.presentation, isPlayed: false)
            lastStamp = sample.packet.pointee.dts
        } else if !track.isPlayed {
            sample.packet.pointee.dts = clock.lastPlayed ?? clock.run?.upperBound ?? 0
        }
        if track.kind == AVMEDIA_TYPE_DATA {
            // The muxer tells synchronous metadata from asynchronous by this.
            track.ffmpeg.calls.av_packet_new_side_data(sample.packet, AV_PKT_DATA_MPEGTS_STREAM_ID, 1)?
                .pointee = packet.streamID
        }
        for frame in try parser.frames(of: sample) { try follow(frame, ready: &ready) }
    }

    private func follow(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        let isTimed = sample.packet.pointee.dts != unknownTimestamp
        // The rest of a frame whose beginning was missed has no time.
        guard isTimed || lastDecode != nil || lastStamp == nil, times.complete(sample.packet, follower.track)
        else { return }
        if !listed.track.isVideo { sample.packet.pointee.flags |= AV_PKT_FLAG_KEY }
        if isLive, sample.isKeyframe, listed.track.codec == AV_CODEC_ID_H264,
            let headers = VideoHeaders(AV_CODEC_ID_H264, extradata: [])?.read(sample.bytes),
            headers.signature == nil, !headers.restartsOrder
        {
            // The parser also marks the I-frame of a scene cut, which has no parameter sets to start with.
            sample.packet.pointee.flags &= ~AV_PKT_FLAG_KEY
        }
        try follower.take(sample, ready: &ready)
        if listed.track.isVideo { pictureTimes.complete(sample, of: follower.track, isTimed: isTimed) }
        // A recording also keeps the pictures before its first keyframe.
        if !isLive, listed.track.isVideo, !follower.track.isKnown {
            ready.append(TrackFrame(sample: sample, stream: number, track: follower.track))
        }
        let decode = sample.packet.pointee.dts
        sample.followsPause = clock.confirmsGap(from: lastDecode ?? decode, to: decode)
        sample.isLagging = clock.confirmsLag(at: decode)
        lastDecode = decode
    }
}
