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
    /// True once a damaged PES packet was left out.
    private(set) var hasLeftOutDamage = false
    private(set) var repair: TimestampRepair
    private let isLive: Bool
    private let parser: FrameParser
    private var assembler: PESAssembler
    private var times: DecodeTimes
    private var pictureTimes = PictureTimes()
    private let headers: VideoHeaders?
    private var keyframes = KeyframeFlags()
    private var guesser = FrameGuesser()
    private var damagedCount = 0
    /// True while the PES packet that began last is in the clear. Some descramblers leave the packets' flags set.
    private var isDescrambled = false
    /// The decoding times of the last PES packet and of the last frame.
    private var lastStamp: Int64?
    private var lastDecode: Int64?
    private var lastDuration: Int64 = 0
    private var lead = LeadCheck()
    /// The first PCR since the last TS packet; `nil` until that has come, and once the packet is flushed.
    private var lastArrival: Int64?
    private var hasArrivedSincePCR = false

    /// A reader of `listed`. One that `isLive` also guesses pictures, and leaves out damaged frames.
    init(_ listed: StreamListing.Stream, number: Int, clock: ProgramClock, isLive: Bool) throws(StageError) {
        let track = listed.track
        self.listed = listed
        self.number = number
        self.clock = clock
        self.isLive = isLive
        follower = StreamFollower(track, stream: number, isLate: true)
        parser = try FrameParser(track.ffmpeg, track.parameters, timeBase: track.timeBase)
        follower.parser = parser
        assembler = PESAssembler(isVideo: track.isVideo, isImmediate: isLive && track.isVideo)
        repair = TimestampRepair(track)
        headers = VideoHeaders(track.codec, extradata: [])
        times = DecodeTimes(track.ffmpeg)
        let isOftenWrong = [AV_CODEC_ID_MP3, AV_CODEC_ID_AAC, AV_CODEC_ID_AAC_LATM].contains(track.codec)
        if listed.isUnidentified || isOftenWrong { probe = CodecProbe() }
    }

    /// Adds the stream's next TS packet, and appends the frames that it completes to `ready`. False if it is scrambled.
    func append(_ packet: TSPacket, bytes: RawSpan, ready: inout [TrackFrame]) throws(StageError) -> Bool {
        let isStart = packet.flags.contains(.startsUnit)
        if isStart {
            isDescrambled = packet.scrambling != 0 && PESHeader(leniently: packet, bytes: bytes) != nil
        }
        guard packet.scrambling == 0 || isDescrambled else { return false }
        guard !listed.isUnidentified || probe != nil else { return true }
        if packet.flags.contains(.hasPayload) {
            hasArrivedSincePCR = true
            if !isStart { guesser.withdraw() }
        }
        for complete in assembler.append(packet, bytes: bytes) { try read(complete, ready: &ready) }
        return true
    }

    /// The last PES packet of live video as a frame, if it is probably a whole one. That frame is given again later.
    func takeGuess() -> TrackFrame? {
        guesser.take().map { TrackFrame(sample: $0, stream: number, track: follower.track) }
    }

    /// Goes on where `other` has found this reader's codec on the same PID.
    func resume(after other: ElementaryReader, ready: inout [TrackFrame]) throws(StageError) {
        probe = nil
        assembler = other.assembler
        for packet in other.probe?.packets ?? [] { try read(packet, ready: &ready) }
    }

    /// A PCR has come. Appends the last frame before a pause, whose end only the next frame would show.
    func flushIfPaused(ready: inout [TrackFrame]) throws(StageError) {
        // Rare PCRs may be a whole pause apart.
        if exchange(&hasArrivedSincePCR, with: false) { lastArrival = clock.run?.upperBound }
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

    /// The stream has ended: appends the frames that are still held, without an unfinished one if it `isCutShort`.
    func finish(isCutShort: Bool = false, ready: inout [TrackFrame]) throws(StageError) {
        try flush(isWhole: false, isCutShort: isCutShort, ready: &ready)
        try follower.finish(ready: &ready)
    }

    private func flush(isWhole: Bool, isCutShort: Bool = false, ready: inout [TrackFrame]) throws(StageError)
    {
        lastArrival = nil
        hasArrivedSincePCR = false
        let last = assembler.finish(isWhole: isWhole)
        if let last { try read(last, ready: &ready) }
        var frames = try parser.flush()
        if isCutShort, last?.mayBeCutShort == true { _ = frames.popLast() }
        if isLive, last?.mayBeCutShort == true, last?.isDamaged == false { frames.last?.mayBeCutShort = true }
        // Headers whose picture has not come are no frame that a decoder takes, even in a whole PES packet.
        if isLive, !isWhole, let frame = frames.last, let headers,
            headers.read(frame.bytes).pictureOffset == nil
        {
            frame.mayBeCutShort = true
        }
        try take(frames, ready: &ready)
        for frame in repair.flush() { try follow(frame, ready: &ready) }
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
        if listed.isUnidentified { return }
        if isLive, (1...ElementaryReader.dropLimit).contains(damagedCount) { return hasLeftOutDamage = true }
        let sample = try Sample(track.ffmpeg, bytes: parser.withoutLeftover(packet.payload))
        if let stamps = packet.times {
            sample.packet.pointee.dts = clock.time(of: stamps.decode, isPlayed: track.isPlayed)
            sample.packet.pointee.pts = clock.time(of: stamps.presentation, isPlayed: false)
            lastStamp = sample.packet.pointee.dts
            lead.note(decode: sample.packet.pointee.dts, clock: clock.run?.upperBound)
        } else if !track.isPlayed {
            sample.packet.pointee.dts = clock.lastPlayed ?? clock.run?.upperBound ?? 0
        }
        if track.kind == AVMEDIA_TYPE_DATA {
            // The muxer tells synchronous metadata from asynchronous by this.
            track.ffmpeg.calls.av_packet_new_side_data(sample.packet, AV_PKT_DATA_MPEGTS_STREAM_ID, 1)?
                .pointee = packet.streamID
        }
        let heldCount = parser.holdsFrame ? 1 : 0
        let frames = try parser.frames(of: sample)
        try take(frames, ready: &ready)
        if isLive, !packet.mayBeCutShort, frames.count == heldCount, let found = headers?.read(sample.bytes) {
            guess(sample, headers: found)
        }
    }

    /// Lets the guesser take the PES packet `sample` for the frame that the parser will make of it.
    private func guess(_ sample: Sample, headers found: VideoHeaders.Found) {
        let isKeyframe = keyframes.expectsKeyframe(headers: found)
        let mayGive =
            follower.track.isKnown && isKeyframe != nil && found.pictureOffset != nil
            && (found.signature == nil || found.signature == follower.signature)
            && repair.passes(sample, isConfirmed: lead.confirms(sample))
            && !pictureTimes.derivesDecodeTimes(of: follower.track)
        guesser.expect(sample, mayGive: mayGive)
        guard mayGive, sample.packet.pointee.dts != unknownTimestamp else { return }
        if isKeyframe == true { sample.packet.pointee.flags |= AV_PKT_FLAG_KEY }
        sample.packet.pointee.duration = lastDuration
        markGap(before: sample)
    }

    private func take(_ frames: [Sample], ready: inout [TrackFrame]) throws(StageError) {
        guard listed.track.isPlayed else {
            for frame in frames { try follow(frame, ready: &ready) }
            return
        }
        for frame in frames {
            guesser.check(frame)
            for checked in repair.append(frame, isConfirmed: isLive && lead.confirms(frame)) {
                try follow(checked, ready: &ready)
            }
        }
    }

    private func follow(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        let isTimed = sample.packet.pointee.dts != unknownTimestamp
        // The rest of a frame whose beginning was missed has no time.
        guard isTimed || lastDecode != nil || lastStamp == nil, times.complete(sample.packet, follower.track)
        else { return }
        if !listed.track.isVideo { sample.packet.pointee.flags |= AV_PKT_FLAG_KEY }
        if let found = headers?.read(sample.bytes) {
            keyframes.correct(
                sample, headers: found, isH264: listed.track.codec == AV_CODEC_ID_H264, isLive: isLive)
        }
        try follower.take(sample, ready: &ready)
        if listed.track.isVideo { pictureTimes.complete(sample, of: follower.track, isTimed: isTimed) }
        // These pictures show for how long the first keyframe has been awaited.
        if !isLive, listed.track.isVideo, !follower.track.isKnown {
            ready.append(TrackFrame(sample: sample, stream: number, track: follower.track))
        }
        markGap(before: sample)
        lastDecode = sample.packet.pointee.dts
        lastDuration = sample.packet.pointee.duration
    }

    private func markGap(before sample: Sample) {
        let decode = sample.packet.pointee.dts
        sample.followsPause = clock.confirmsGap(from: lastDecode ?? decode, to: decode)
        sample.isLagging = clock.confirmsLag(at: decode)
        sample.clockLead = clock.run.map { (decode - $0.upperBound) * 100 / 9 }
    }
}
