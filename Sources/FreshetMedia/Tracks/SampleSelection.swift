import FreshetCore

/// Takes the wanted tracks out of a sequence of coded frames, and renumbers them.
struct SampleSelection {
    private let selection: StreamSelection
    /// The new number of each track; `nil` where it is left out.
    private var numbers: [Int?] = []

    /// A selection by ``StreamSelection``'s text.
    init(_ streams: String) { selection = StreamSelection(streams) }

    /// What is left of `event`. Fails when the first format lacks a stream that is asked for.
    mutating func apply(to event: FrameEvent, _ ffmpeg: FFmpeg) throws(StageError) -> FrameEvent? {
        switch event {
        case .format(let format):
            let selected = try selection.tracks(
                of: format, ffmpeg, name: "the stream", isStrict: numbers.isEmpty)
            numbers = format.tracks.indices.map { selected.firstIndex(of: $0) }
            return .format(MediaFormat(selected.map { format.entries[$0] }, format.medium))
        case .frame(let sample):
            guard sample.track < numbers.count, let number = numbers[sample.track] else { return nil }
            sample.track = number
            return event
        case .notice: return event
        }
    }
}
