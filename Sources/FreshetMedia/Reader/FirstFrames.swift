import CFFmpeg

/// Holds the first frames of a transport stream until its tracks are known, so that an output starts once and with all.
///
/// A listed track is awaited for a timeout. Video that has begun between two keyframes is awaited up to the
/// ``InterleaveLimits``.
struct FirstFrames {
    /// So many pictures show the frame rate of a video that states none.
    private static let rateWitnessCount = 12

    private var frames: [TrackFrame] = []
    /// For each stream of video or audio: its frames so far, the last decoding time, and how long it has played.
    private var progress: [Int: (count: Int, last: Int64, played: Int64)] = [:]
    private var byteCount = 0

    /// Tracks that an earlier format has. Other threads may read them, so they are not changed.
    private let published: [MediaTrack]

    init(published: [MediaTrack] = []) { self.published = published }

    var isEmpty: Bool { frames.isEmpty }

    /// The frames. Pictures from before a stream's first keyframe have the track that the keyframe has described.
    var described: [TrackFrame] {
        var tracks: [Int: MediaTrack] = [:]
        return frames.reversed().compactMap { frame in
            if frame.track.isKnown { tracks[frame.stream] = frame.track }
            return tracks[frame.stream].map {
                TrackFrame(sample: frame.sample, stream: frame.stream, track: $0)
            }
        }.reversed()
    }

    mutating func append(_ frame: TrackFrame) {
        frames.append(frame)
        byteCount += frame.sample.bytes.count + InterleaveLimits.frameOverhead
        guard frame.track.isPlayed else { return }
        let known = progress[frame.stream] ?? (0, frame.time, 0)
        progress[frame.stream] = (
            known.count + 1, frame.time, known.played + min(max(0, frame.time - known.last), 1_000_000)
        )
    }

    /// True when none of the `awaited` streams is worth waiting for any longer.
    func isComplete(awaiting awaited: [ElementaryReader], timeoutMicroseconds: Int64, measuresRate: Bool)
        -> Bool
    {
        let played = progress.values.map(\.played).max() ?? 0
        if played >= InterleaveLimits.microseconds || byteCount >= InterleaveLimits.byteCount { return true }
        return awaited.allSatisfy { reader in
            let track = reader.follower.track
            let count = progress[reader.number]?.count ?? 0
            if track.isVideo, !track.isKnown, reader.hasBegun { return false }
            let lacksRate = measuresRate && track.isVideo && !track.hasFrameRate
            return count >= (lacksRate ? FirstFrames.rateWitnessCount : 1) || played >= timeoutMicroseconds
        }
    }

    /// The format of the streams of `readers`, as their first frames have it.
    func format(of readers: [ElementaryReader], in medium: MediaFormat.Medium) -> MediaFormat {
        let frames = described
        let firsts = readers.map { reader in frames.first { $0.stream == reader.number } }
        for case let first? in firsts
        where first.track.isVideo && !first.track.hasFrameRate
            && !published.contains(where: { $0 === first.track })
        {
            guard let known = progress[first.stream], known.played > 0 else { continue }
            let millihertz = Int64(known.count - 1) * 1_000_000_000 / known.played
            first.track.attributes.frameRate = AVRational(num: Int32(clamping: millihertz), den: 1000)
        }
        let starts = firsts.map { first in
            first.flatMap { $0.track.isPlayed ? $0.track.microseconds($0.sample.packet.pointee.pts) : nil }
        }
        var medium = medium
        medium.startMicroseconds = starts.compactMap { $0 }.min() ?? 0
        return MediaFormat(
            opening: zip(firsts, readers).map { $0?.track ?? $1.follower.track }, starts: starts, medium)
    }
}
