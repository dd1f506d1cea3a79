import CFFmpeg

/// Gives every frame of one stream a decoding time. Several audio frames in one PES packet share the first one's.
/// Containers that keep only presentation times (Matroska, AVI) leave the first frames of a reordered video
/// without one, until libavformat has seen enough to work it out.
///
/// A first frame is decoded as much before its presentation as the codec reorders; the ones after it follow
/// at the frame rate, never later than they are shown.
struct DecodeTimes {
    /// How long a frame may say that it lasts: a day.
    private static let longestMicroseconds: Int64 = 86_400_000_000
    private let ffmpeg: FFmpeg
    /// The last decoding time, and how long that frame lasts.
    private var last: (time: Int64, duration: Int64)?

    init(_ ffmpeg: FFmpeg) { self.ffmpeg = ffmpeg }

    /// Completes the times of `packet`, a frame of `track`; false when it has one that no clock shows: the frame is
    /// damaged.
    mutating func complete(_ packet: UnsafeMutablePointer<AVPacket>, _ track: MediaTrack) -> Bool {
        guard isUsable(packet.pointee.pts, track), isUsable(packet.pointee.dts, track) else { return false }
        let duration = duration(of: packet, track)
        defer {
            last = (packet.pointee.dts, duration)
            if packet.pointee.pts == unknownTimestamp { packet.pointee.pts = packet.pointee.dts }
        }
        if packet.pointee.dts != unknownTimestamp { return true }
        if let last {
            packet.pointee.dts = last.time + max(1, last.duration)
            if packet.pointee.pts != unknownTimestamp, packet.pointee.dts > packet.pointee.pts {
                packet.pointee.dts = max(last.time + 1, packet.pointee.pts)
            }
        } else {
            let shown = packet.pointee.pts == unknownTimestamp ? 0 : packet.pointee.pts
            packet.pointee.dts = shown - Int64(max(0, track.parameters.pointee.video_delay)) * duration
        }
        return true
    }

    /// Moves the completed times of the first `pictures` of a video before the first stated one. They are later than that
    /// where the video begins with an open GOP, whose leading pictures are shown before its keyframe.
    static func correctStart(of pictures: [TrackFrame]) {
        let completed = pictures.prefix(
            Int(max(0, pictures.first?.track.parameters.pointee.video_delay ?? 0)))
        for (picture, next) in zip(completed, pictures.dropFirst()).reversed() {
            let packet = picture.sample.packet
            let following = next.sample.packet.pointee.dts
            if packet.pointee.dts >= following {
                packet.pointee.dts = following - max(1, packet.pointee.duration)
            }
        }
    }

    private func isUsable(_ time: Int64, _ track: MediaTrack) -> Bool {
        time == unknownTimestamp || ffmpeg.isClockTime(time, in: track.timeBase)
    }

    /// How long the frame lasts, in the track's ticks: as it says itself, or by its codec, or by the frame
    /// rate. Frames read before libavformat knew the codec's rate do not say, and those that say more than a day
    /// are not believed.
    private func duration(of packet: UnsafeMutablePointer<AVPacket>, _ track: MediaTrack) -> Int64 {
        let base = track.timeBase
        let said = ffmpeg.calls.av_rescale_q(packet.pointee.duration, base, .microseconds)
        if (1...DecodeTimes.longestMicroseconds).contains(said) { return packet.pointee.duration }
        packet.pointee.duration = 0
        if track.kind == AVMEDIA_TYPE_AUDIO, track.parameters.pointee.sample_rate > 0 {
            let samples = ffmpeg.calls.av_get_audio_frame_duration2(track.parameters, packet.pointee.size)
            let sampleBase = AVRational(num: 1, den: track.parameters.pointee.sample_rate)
            let duration = ffmpeg.calls.av_rescale_q(Int64(max(0, samples)), sampleBase, base)
            packet.pointee.duration = duration
            return duration
        }
        return track.frameDuration
    }
}
