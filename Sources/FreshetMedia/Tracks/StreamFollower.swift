import CFFmpeg
import FreshetCore

/// A coded frame, with the stream that it came from and the track that describes it.
struct TrackFrame {
    var sample: Sample
    var stream: Int
    var track: MediaTrack

    /// Its decoding time, in microseconds.
    var time: Int64 { track.microseconds(sample.packet.pointee.dts) }
    /// Its presentation time, in microseconds.
    var shownTime: Int64 { track.microseconds(sample.packet.pointee.pts) }
    /// How long it lasts, in microseconds.
    var duration: Int64 { track.microseconds(max(0, sample.packet.pointee.duration)) }
}

extension TrackFrame {
    /// `sample`, a frame of `format`.
    init(_ sample: Sample, in format: MediaFormat) {
        self.init(sample: sample, stream: sample.track, track: format.tracks[sample.track])
    }
}

/// Follows the coding of one stream of an input, and labels each frame with the track that describes it.
///
/// The coding changes where the container gives another codec configuration, or where the frames' own headers say so.
/// The new track is then described by decoding its first frames. A repeated, unchanged header changes nothing.
final class StreamFollower {
    /// Audio frames that must agree on a new coding: a damaged one can have any header.
    private static let witnessCount = 3
    private static let retryMicroseconds: Int64 = 900_000

    /// The current coding.
    private(set) var track: MediaTrack
    /// True once a frame was left out as damaged.
    private(set) var hasDamage = false
    /// True while frames are awaited to describe the track.
    private(set) var isDescribing: Bool
    /// How many keyframes were left out, since the video could not be described by them.
    private(set) var undecodedKeyframeCount = 0
    /// The stream's parser, where libavformat has not probed it.
    var parser: FrameParser?
    private let ffmpeg: FFmpeg
    private let stream: Int
    private var isSuspended = false
    private var video: VideoHeaders?
    private var aac: AACFraming?
    /// Runs once the sample rate is not the one that libavformat has probed.
    private var clock: AudioClock?
    /// The in-band header of ``track``.
    private(set) var signature: [UInt8]?
    /// The in-band header and the time of the last picture, if that has not described the video.
    private var failure: (header: [UInt8]?, time: Int64)?
    /// The configuration that the container has given for the next track.
    private var nextExtradata: [UInt8]?
    /// The first frames of the next audio track, and their header.
    private var witnesses: [Sample] = []
    private var nextSignature: [UInt8]?
    private var nextConfiguration: AudioSpecificConfig?

    /// A follower of stream number `stream`. Of one that `isLate`, libavformat has not probed `track`.
    init(_ track: MediaTrack, stream: Int, isLate: Bool) {
        self.track = track
        self.stream = stream
        ffmpeg = track.ffmpeg
        let extradata = track.extradata
        video = VideoHeaders(track.codec, extradata: extradata)
        aac = track.aacFraming.map { AACFraming($0) }
        if let video, video.lengthByteCount == 0 {
            signature = extradata.withUnsafeBytes { video.read($0).signature }
        }
        // What libavformat has probed of audio with in-band headers may be of a later part of the stream.
        isDescribing = track.isPlayed && (isLate || !track.isKnown || AudioHeaders.reads(track.codec))
    }

    /// Another stream has taken over. If this one returns, it begins like a late one.
    func suspend() { (isDescribing, isSuspended) = (track.isPlayed, true) }

    /// Takes the stream's next frame, and appends the frames that are ready to `ready`.
    func take(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        var size = 0
        if let data = ffmpeg.calls.av_packet_get_side_data(sample.packet, AV_PKT_DATA_NEW_EXTRADATA, &size) {
            let extradata = Array(UnsafeBufferPointer(start: data, count: size))
            cffmpeg_remove_packet_side_data(sample.packet, AV_PKT_DATA_NEW_EXTRADATA)
            if aac == nil, extradata != nextExtradata ?? track.extradata {
                try finish(ready: &ready)
                nextExtradata = extradata
                video = VideoHeaders(track.codec, extradata: extradata)
            }
        }
        if track.isVideo { return try takeVideo(sample, ready: &ready) }
        if track.isAudio { return try takeAudio(sample, ready: &ready) }
        ready.append(label(sample))
    }

    /// The stream has ended: appends the frames that are still held.
    func finish(ready: inout [TrackFrame]) throws(StageError) {
        if witnesses.isEmpty { return }
        // The last frame of a stream that was replaced comes only at the end of the input.
        if isDescribing ? !isSuspended : nextExtradata != nil { return try beginAudioTrack(ready: &ready) }
        dismissWitnesses(ready: &ready)
    }

    /// The change was not confirmed. MPEG audio and AC-3 frames describe themselves, and stay in the track.
    private func dismissWitnesses(ready: inout [TrackFrame]) {
        if aac == nil, !isDescribing {
            ready += witnesses.map(label)
        } else if !isDescribing || isSuspended {
            hasDamage = true
        }
        witnesses.removeAll()
    }

    private func label(_ sample: Sample) -> TrackFrame {
        TrackFrame(sample: sample, stream: stream, track: track)
    }

    private func takeVideo(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        let headers = video?.read(sample.bytes)
        let found = headers?.signature
        let canStart = sample.isKeyframe || found != nil
        let isOther = found != nil && signature != nil && found != signature
        if nextExtradata != nil
            || (isOther || (isDescribing && canStart)) && isWorthDecoding(sample, header: found)
        {
            let hasStartCodes = found != nil && video?.lengthByteCount == 0
            let next = try candidate(extradata: nextExtradata ?? (hasStartCodes ? headers?.extradata : nil))
            // The container's word holds even where the frame is damaged.
            if describe(next, by: [sample]) || (nextExtradata != nil && !isDescribing) {
                adopt(next)
                signature = found
                failure = nil
            } else {
                failure = (found, label(sample).time)
            }
        } else if found != nil, !isOther, !isDescribing {
            signature = found
        }
        // Nobody can decode what comes before the first keyframe of a late stream.
        if !isDescribing { return ready.append(label(sample)) }
        if sample.isKeyframe { undecodedKeyframeCount += 1 }
    }

    /// Opening a decoder takes long, so a header that has told nothing is tried again only after a while.
    private func isWorthDecoding(_ sample: Sample, header: [UInt8]?) -> Bool {
        guard let failure, failure.header == header else { return true }
        return !(0..<StreamFollower.retryMicroseconds).contains(label(sample).time - failure.time)
    }

    private func takeAudio(_ sample: Sample, ready: inout [TrackFrame]) throws(StageError) {
        var found: [UInt8]?
        if aac != nil {
            guard readAAC(sample) else {
                // A stream that is joined begins with the rest of a frame.
                if !isDescribing { hasDamage = true }
                return
            }
            found = aac?.configuration?.bytes
        } else if AudioHeaders.reads(track.codec) {
            found =
                AudioHeaders.signature(of: sample.bytes) ?? (witnesses.isEmpty ? signature : nextSignature)
        }
        if let last = witnesses.last, found != nextSignature || (isSuspended && !follows(sample, last)) {
            dismissWitnesses(ready: &ready)
        }
        guard isDescribing || nextExtradata != nil || found != signature else {
            clock?.correct(sample, of: track)
            return ready.append(label(sample))
        }
        witnesses.append(sample)
        nextSignature = found
        nextConfiguration = aac?.configuration
        if witnesses.count == StreamFollower.witnessCount { try beginAudioTrack(ready: &ready) }
    }

    /// True when `sample` comes within a second after `last`.
    private func follows(_ sample: Sample, _ last: Sample) -> Bool {
        (0...1_000_000).contains(label(sample).time - label(last).time)
    }

    /// Reads the header of an AAC frame, and cuts off what is in front of it; false when it is no whole frame.
    private func readAAC(_ sample: Sample) -> Bool {
        guard let start = aac?.frameStart(in: sample.bytes) else { return false }
        sample.packet.pointee.data += start
        sample.packet.pointee.size -= Int32(start)
        return aac?.payload(of: sample.bytes) != nil
    }

    private func beginAudioTrack(ready: inout [TrackFrame]) throws(StageError) {
        // The LATM decoder would prefer the configuration that libavformat has probed to the one in the frames.
        let next = try candidate(extradata: aac == nil ? nextExtradata : [])
        next.inBandConfiguration = nextConfiguration
        if AudioHeaders.reads(next.codec), !track.isKnown,
            let codec = witnesses.last.flatMap({ AudioHeaders.codec(of: $0.bytes) }),
            next.codec != AV_CODEC_ID_EAC3
        {
            next.parameters.pointee.codec_id = codec
        }
        // TrueHD's decoder needs the channel layout from its parser.
        if next.codec == AV_CODEC_ID_TRUEHD { parser?.describe(next) }
        _ = describe(next, by: witnesses)
        if next.isKnown {
            if next.hasEqualFrames,
                next.parameters.pointee.sample_rate != track.parameters.pointee.sample_rate
            {
                clock = clock ?? AudioClock()
            }
            adopt(next)
            for sample in witnesses { clock?.correct(sample, of: track) }
            signature = nextSignature
            ready += witnesses.map(label)
        }
        witnesses.removeAll()
    }

    private func candidate(extradata: [UInt8]?) throws(StageError) -> MediaTrack {
        let next = try MediaTrack(ffmpeg, track.parameters, track.attributes)
        if let extradata { try ffmpeg.setExtradata(extradata, of: next.parameters) }
        return next
    }

    private func adopt(_ next: MediaTrack) {
        // libavformat does not know how long the frames of AC-3 are.
        let hasFrameSize =
            track.parameters.pointee.frame_size == 0 && next.parameters.pointee.frame_size > 0
        if !next.isCoded(like: track) || hasFrameSize { track = next }
        nextExtradata = nil
        (isDescribing, isSuspended) = (false, false)
    }

    /// Fills in the parameters of `next` by decoding `samples`; false when they do not tell.
    private func describe(_ next: MediaTrack, by samples: [Sample]) -> Bool {
        let parameters = next.parameters
        let before = parameters.pointee
        guard Decoder.exists(for: next.codec, ffmpeg) else { return next.isKnown }
        if video != nil { (parameters.pointee.width, parameters.pointee.height) = (0, 0) }
        defer {
            if parameters.pointee.width == 0 {
                (parameters.pointee.width, parameters.pointee.height) = (before.width, before.height)
            }
            ffmpeg.forgetLog()
        }
        guard let decoder = try? Decoder(ffmpeg, next, threadCount: 1) else { return false }
        var (sampleCount, isInterlaced): (Int32, Bool) = (0, false)
        for sample in samples + [nil] {
            _ = try? decoder.decode(sample) { frame in
                sampleCount = max(sampleCount, frame.pointee.nb_samples)
                // The length of a PCM frame is known only by decoding it.
                if next.isAudio, !next.hasEqualFrames, frame.pointee.sample_rate > 0,
                    sample?.packet.pointee.duration == 0
                {
                    let unit = AVRational(num: 1, den: frame.pointee.sample_rate)
                    sample?.packet.pointee.duration = ffmpeg.calls.av_rescale_q(
                        Int64(frame.pointee.nb_samples), unit, next.timeBase)
                }
                isInterlaced = cffmpeg_is_interlaced(frame) != 0
            }
        }
        let known = decoder.context.pointee
        guard next.isVideo ? known.width > 0 : sampleCount > 0 else { return false }
        parameters.pointee.profile = known.profile
        parameters.pointee.level = known.level
        if next.isAudio { return describeAudio(next, as: known, sampleCount: sampleCount) }
        parameters.pointee.format = known.pix_fmt.rawValue
        (parameters.pointee.width, parameters.pointee.height) = (known.width, known.height)
        // The container's ratio is for the size that it has stated.
        if before.width > 0, (known.width, known.height) != (before.width, before.height) {
            next.attributes.containerAspect = nil
        }
        parameters.pointee.sample_aspect_ratio =
            next.attributes.containerAspect?.ratio ?? known.sample_aspect_ratio
        parameters.pointee.video_delay = max(before.video_delay, known.has_b_frames)
        if before.width == 0 {
            // libavformat has not probed it. The decoder tells MPEG-1 from MPEG-2.
            parameters.pointee.codec_id = known.codec_id
            if isInterlaced, before.field_order == AV_FIELD_UNKNOWN {
                parameters.pointee.field_order = AV_FIELD_TT
            }
            if next.attributes.frameRate.num == 0 { next.attributes.frameRate = known.framerate }
        } else if (known.width, known.height) != (before.width, before.height), known.framerate.num > 0 {
            // Video of another size is another clip or encoder, which the former rate says nothing about.
            next.attributes.frameRate = known.framerate
        }
        parameters.pointee.color_range = known.color_range
        parameters.pointee.color_space = known.colorspace
        parameters.pointee.color_primaries = known.color_primaries
        parameters.pointee.color_trc = known.color_trc
        return true
    }

    private func describeAudio(_ next: MediaTrack, as known: AVCodecContext, sampleCount: Int32) -> Bool {
        let parameters = next.parameters
        parameters.pointee.format = known.sample_fmt.rawValue
        if parameters.pointee.sample_rate == 0 {
            parameters.pointee.bit_rate = known.bit_rate
            parameters.pointee.bits_per_raw_sample = known.bits_per_raw_sample
            if [AV_CODEC_ID_S302M, AV_CODEC_ID_PCM_BLURAY].contains(next.codec) {
                parameters.pointee.bits_per_coded_sample = max(
                    known.bits_per_coded_sample, known.bits_per_raw_sample)
            }
        }
        parameters.pointee.sample_rate = known.sample_rate
        if next.hasEqualFrames {
            parameters.pointee.frame_size = sampleCount
        }
        var layout = known.ch_layout
        return ffmpeg.calls.av_channel_layout_copy(&parameters.pointee.ch_layout, &layout) >= 0
    }
}
