import FreshetCore

/// Lets a track that begins join an output at the video's next keyframe.
///
/// The output restarts for a new track, and can do so only at a keyframe. Until then the other track plays on.
final class KeyframeGate: FrameWriter {
    private let output: FrameWriter
    private let keepsStoppedVideo: Bool
    private var format = MediaFormat([], .init())
    /// The tracks that are to pass, and those that do.
    private var wanted: [MediaTrack] = []
    private var passing: [MediaTrack] = []

    /// A gate before `output`. Unless it `keepsStoppedVideo`, the audio plays alone while the video has stopped.
    init(into output: FrameWriter, keepsStoppedVideo: Bool) {
        self.output = output
        self.keepsStoppedVideo = keepsStoppedVideo
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .notice: return try output.take(event)
        case .format(let next):
            format = next
            wanted = next.entries.filter { keepsStoppedVideo || !$0.isStopped }.map(\.track)
            if wanted.elementsEqual(passing, by: ===) { return true }
            if passing.count == 1, wanted.contains(where: { $0 === passing[0] }),
                let added = wanted.first(where: { $0 !== passing[0] })
            {
                return try output.take(
                    .notice("the \(added.name) begins or resumes, and is played from the next keyframe"))
            }
            return try open()
        case .frame(let sample):
            let track = format.tracks[sample.track]
            if wanted.count != passing.count, track.isVideo, sample.isKeyframe, try !open() { return false }
            guard let number = passing.firstIndex(where: { $0 === track }) else { return true }
            sample.track = number
            return try output.take(event)
        }
    }

    override func take(captions: [CaptionTrack]) { output.take(captions: captions) }
    override func advance(to microseconds: Int64) throws(StageError) { try output.advance(to: microseconds) }
    override func flush() throws(StageError) { try output.flush() }
    override func finish() throws(StageError) { try output.finish() }

    private func open() throws(StageError) -> Bool {
        if let gone = passing.first(where: { track in !wanted.contains { $0.kind == track.kind } }) {
            _ = try output.take(.notice("the \(gone.name) has stopped, and is left out"))
        }
        passing = wanted
        if passing.isEmpty { return true }
        return try output.take(.format(MediaFormat(passing.map { .init(track: $0) }, format.medium)))
    }
}
