import CFFmpeg
import FreshetCore

/// Puts each entry of a playlist after the one before. Times are ticks of 27 MHz.
///
/// The video decides where it can, so that pictures keep their rhythm and a pass lasts as long as its videos. The
/// ``AudioJoiner`` then makes the audio fit.
struct PlaylistClock {
    /// When the video and the audio of an entry are first played, on its own clock.
    struct Start {
        var video: Int64?
        var audio: Int64?
        /// The unit of the video's times.
        var videoTick: Int64 = 1
        /// True when the ``AudioJoiner`` can leave out some of the audio.
        var isAudioJoined = true
        /// True when the entry is coded like the one before.
        var isAlike = false
        /// `nil` unless the entry is part of a recording.
        var segment: Segment?

        var earliest: Int64? { [video, audio].compactMap { $0 }.min() }
    }

    /// A file of a recording.
    struct Segment {
        /// How far its clock's zero is from that of the next one, if that is known.
        let length: Int64?

        init(milliseconds: Int64?) { length = milliseconds.map { $0 * (MediaTime.ticksPerSecond / 1000) } }
    }

    /// One track of an entry may begin so long before another of the last entry ends, as in the segments of a recording.
    private static let overlapLimit = MediaTime.ticksPerSecond / 2

    /// Between two segments, a longer pause of the video is no rounding, but a variable frame rate.
    private static let roundingLimit = MediaTime.ticksPerSecond / 100

    /// What is added to the entry's times.
    private(set) var offset: Int64 = 0
    /// Where the list ends so far, and where the entry's video does.
    private(set) var end: Int64?
    private(set) var videoEnd: Int64?
    private var lastDecode: [Int: Int64] = [:]
    /// The decoding time of the last picture, and whether the entry's pictures have passed that of the entry before.
    private var pictureDecode: Int64?
    private var isPastJoin = false
    private var length: Int64?

    /// A clock whose first entry begins at `end`, or keeps its own times.
    init(continuing end: Int64?) { self.end = end }

    /// Begins an entry behind audio that ends at `audioEnd`. Returns where the entry begins on the list's clock.
    mutating func begin(_ start: Start, after audioEnd: Int64?) -> Int64 {
        let earliest = start.earliest ?? 0
        if let end = [end, audioEnd].compactMap({ $0 }).max() {
            // Nothing is played for a thousand years, but damaged times can add up to it.
            offset = offset(of: start, whole: end - earliest, audioEnd: audioEnd) % (1 << 60)
        }
        end = max(end ?? .min, earliest + offset)
        videoEnd = nil
        lastDecode = [:]
        isPastJoin = false
        length = start.segment?.length
        return earliest + offset
    }

    /// `whole` is the offset with which nothing overlaps.
    private func offset(of start: Start, whole: Int64, audioEnd: Int64?) -> Int64 {
        var least = whole
        if let videoEnd, let video = start.video {
            if start.isAlike {
                let byAudio = audioEnd.flatMap { end in start.audio.map { end - $0 } }
                least = max(byAudio ?? .min, whole - PlaylistClock.overlapLimit)
            }
            // Without audio, only the length of a segment tells how long its last picture is shown.
            if let length, start.segment?.length != nil, start.audio == nil {
                least = max(least, offset + length)
            }
            let reach = start.segment != nil ? PlaylistClock.roundingLimit : AudioJoiner.reach
            if least - (videoEnd - video) <= (start.isAudioJoined ? reach : 0) { least = videoEnd - video }
        }
        // AVI counts whole frames, and a rounded offset would move its video against its audio.
        guard start.videoTick > MediaTime.ticksPerSecond / 1000 else { return least }
        return Int64((Double(least) / Double(start.videoTick) - 0.1).rounded(.up)) * start.videoTick
    }

    /// Video with B-frames is decoded earlier than video without. After such video, its first pictures are decoded
    /// later and faster, so that decoding times rise by more than a tick.
    mutating func spread(_ picture: Sample, of track: MediaTrack) {
        let packet = picture.packet
        if !isPastJoin, let pictureDecode {
            let step = track.ticks(packet.pointee.duration) / 4
            let least = track.ffmpeg.calls.av_rescale_q(pictureDecode + step, .ticks27M, track.timeBase)
            isPastJoin = packet.pointee.dts >= least
            packet.pointee.dts = max(packet.pointee.dts, min(least, packet.pointee.pts))
        }
        isPastJoin = isPastJoin || pictureDecode == nil
        pictureDecode = track.ticks(packet.pointee.dts)
    }

    /// Takes note of a video or audio frame on the list's clock.
    mutating func note(_ sample: Sample, of track: MediaTrack) {
        let packet = sample.packet.pointee
        var step = packet.dts - (lastDecode.updateValue(packet.dts, forKey: sample.track) ?? packet.dts)
        // The first picture has no step, and may be the last one that is shown.
        if step == 0, track.hasFrameRate { step = track.frameDuration }
        let stop = track.ticks(packet.pts + (packet.duration > 0 ? packet.duration : max(0, step)))
        end = max(end ?? stop, stop)
        if track.isVideo { videoEnd = max(videoEnd ?? stop, stop) }
    }
}
