import FreshetCore

/// Passes on the first video and the first audio track that play, and a format only when those change.
///
/// Tracks become known one after the other. While one is announced and has not begun, frames are held for a moment, so
/// that a viewer starts once and with both.
final class TrackChoice: FrameWriter {
    private static let holdMicroseconds: Int64 = 1_500_000
    private static let holdCountLimit = 512

    private let output: FrameWriter
    private let onChange: ([MediaTrack]) -> Void
    private var format = MediaFormat([], .init())
    private var chosen: [MediaTrack] = []
    private var held: [TrackFrame] = []
    private var isHolding = false
    /// The identifiers of the tracks that were awaited in vain.
    private var absent: [Int32] = []

    /// A choice for `output`. `onChange` gets the tracks before each format.
    init(into output: FrameWriter, onChange: @escaping ([MediaTrack]) -> Void) {
        (self.output, self.onChange) = (output, onChange)
    }

    private var playing: [MediaTrack] {
        let tracks = format.entries.filter { $0.track.isKnown && !$0.isStopped }.map(\.track)
        return [tracks.first(where: \.isVideo), tracks.first(where: \.isAudio)].compactMap { $0 }
    }

    /// The first video and audio track, where they have not begun.
    private var awaited: [Int32] {
        [format.tracks.first(where: \.isVideo), format.tracks.first(where: \.isAudio)]
            .compactMap { $0?.isKnown == false ? $0?.attributes.identifier : nil }
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .format(let next):
            format = next
            isHolding = !awaited.allSatisfy(absent.contains)
        case .frame(let sample):
            let frame = TrackFrame(sample: sample, stream: sample.track, track: format.tracks[sample.track])
            guard isHolding else { return try give(frame) }
            held.append(frame)
            let first = held.first { $0.track === frame.track } ?? frame
            if abs(frame.time - first.time) >= TrackChoice.holdMicroseconds
                || held.count >= TrackChoice.holdCountLimit
            {
                (isHolding, absent) = (false, awaited)
            }
        // The stream is joined in the middle, so notices of cut frames mean nothing.
        case .notice: return true
        }
        return isHolding ? true : try release()
    }

    override func finish() throws(StageError) {
        _ = try release()
        try output.finish()
    }

    private func release() throws(StageError) -> Bool {
        let next = playing
        if !next.isEmpty, !next.elementsEqual(chosen, by: ===) {
            chosen = next
            onChange(next)
            _ = try output.take(.format(MediaFormat(next.map { .init(track: $0) }, format.medium)))
        }
        defer { held = [] }
        for frame in held where try !give(frame) { return false }
        return true
    }

    private func give(_ frame: TrackFrame) throws(StageError) -> Bool {
        guard let number = chosen.firstIndex(where: { $0 === frame.track }) else { return true }
        frame.sample.track = number
        return try output.take(.frame(frame.sample))
    }
}
