import CFFmpeg
package import FreshetCore

/// One video frame and the audio up to it, or some audio alone: a CMAF fragment of each track.
package struct MediaChunk: Sendable {
    /// True when playback can begin here.
    package var isKeyframe: Bool
    /// True when its keyframe is an H.264 picture other than IDR, at which not every browser can begin.
    package var isRecoveryPoint = false
    /// The decoding time of its newest frame, in microseconds of the fragments' timeline.
    package var microseconds: Int64
    /// The same time as the source has it, which is equal in all renditions.
    package var sourceMicroseconds: Int64 = 0
    /// When its picture has reached the channel, unless that was transcoded.
    package var arrival: Instant?
    /// The fragments; either may be empty.
    package var video: [UInt8], audio: [UInt8]

    /// A chunk of these fragments.
    package init(isKeyframe: Bool, microseconds: Int64, video: [UInt8] = [], audio: [UInt8] = []) {
        (self.isKeyframe, self.microseconds, self.video, self.audio) = (
            isKeyframe, microseconds, video, audio
        )
    }
}

/// What begins a run: chunks of unchanged tracks on one timeline.
package struct ChunkHeader: Sendable {
    /// The tracks of the stream, and those of the chunks, which may be transcoded.
    package var source: [CodecLabel] = [], tracks: [CodecLabel] = []
    /// Which of them are transcoded.
    package var transcoding = ChunkRemuxer.Transcoding.off
    /// True when its times and its audio continue those of the last run, so that playback need not restart.
    package var continuesRun = false
    /// The initialisation segments; either may be empty.
    package var video: [UInt8] = [], audio: [UInt8] = []

    /// A header without tracks.
    package init() {}
}

/// How a track is coded, for a browser to decide whether it can decode it.
package struct CodecLabel: Equatable, Sendable {
    /// False for audio.
    package let isVideo: Bool
    /// The codec's name for people.
    package let name: String
    /// The codec string of RFC 6381; `nil` for a codec that no browser takes in MP4.
    package let codec: String?

    init(_ track: MediaTrack) {
        isVideo = track.isVideo
        let known = track.parameters.pointee
        func hex(_ byte: Int32) -> String { String(String(0x100 | byte & 0xFF, radix: 16).dropFirst()) }
        switch track.codec {
        case AV_CODEC_ID_H264:
            // An encoder may leave them open: High, level 4.0.
            let (profile, level) = (
                known.profile > 0 ? known.profile : 100, known.level > 0 ? known.level : 40
            )
            (name, codec) = ("H.264", "avc1.\(hex(profile))00\(hex(level))")
        case AV_CODEC_ID_HEVC:
            let profile = min(max(1, known.profile), 31)
            let compatibility = String(1 << UInt32(profile), radix: 16)
            (name, codec) = ("HEVC", "hvc1.\(profile).\(compatibility).L\(max(30, known.level)).B0")
        case AV_CODEC_ID_AAC, AV_CODEC_ID_AAC_LATM:
            (name, codec) = ("AAC", "mp4a.40.\(known.profile >= 0 ? known.profile + 1 : 2)")
        case AV_CODEC_ID_AC3: (name, codec) = ("AC-3", "ac-3")
        case AV_CODEC_ID_EAC3: (name, codec) = ("E-AC-3", "ec-3")
        case AV_CODEC_ID_OPUS: (name, codec) = ("Opus", "opus")
        case AV_CODEC_ID_MPEG1VIDEO, AV_CODEC_ID_MPEG2VIDEO: (name, codec) = ("MPEG-2", nil)
        case AV_CODEC_ID_MP2, AV_CODEC_ID_MP3: (name, codec) = ("MPEG", nil)
        default: (name, codec) = (track.ffmpeg.codecName(track.codec), nil)
        }
    }
}
