import CFFmpeg
import FreshetCore

/// Ends an input after a duration, which counts from the start that was asked for. Times are in microseconds.
///
/// The video goes on to the last B-frame of its last picture, so that no picture before the end is missing.
final class FrameLimit: FrameReader {
    /// Containers round times to milliseconds.
    private static let tolerance: Int64 = 1000
    /// A track that pauses is awaited until another is so far past the end.
    private static let overrun: Int64 = 3_000_000

    /// True once the duration is over.
    private(set) var isReached = false
    /// How much of the duration is left.
    private(set) var remaining: Int64
    private let reader: FrameReader
    private var timeline = Timeline()
    private var format = MediaFormat([], .init())
    /// False while the format waits for a frame, which the end may come before.
    private var isFormatGiven = true
    private var held: Sample?
    private var end: Int64?
    /// The tracks of video and audio that have not reached the end.
    private var running: Set<Int> = []
    /// By video track: when its latest picture is shown, and until when.
    private var latest: [Int: (shown: Int64, end: Int64)] = [:]

    init(_ reader: FrameReader, microseconds: Int64) {
        self.reader = reader
        remaining = microseconds
    }

    override var usedOptions: Set<String>? { reader.usedOptions }
    override var isEndless: Bool { reader.isEndless }

    /// Leaves no more than `microseconds` of the duration.
    func shorten(to microseconds: Int64) {
        let cut = max(0, remaining - microseconds)
        remaining -= cut
        end = end.map { $0 - cut }
    }

    override func next() throws(StageError) -> FrameEvent? {
        if let sample = held.take() { return .frame(sample) }
        while !isReached, let event = try reader.next() {
            switch event {
            case .notice: return event
            case .format(let next): begin(next)
            case .frame(let sample):
                guard admits(sample) else { continue }
                if exchange(&isFormatGiven, with: true) { return event }
                held = sample
                return .format(format)
            }
        }
        return nil
    }

    private func begin(_ next: MediaFormat) {
        timeline.begin(next)
        format = next
        isFormatGiven = false
        latest = [:]
        running = Set(next.tracks.indices.filter { next.tracks[$0].movesClock })
    }

    private func admits(_ sample: Sample) -> Bool {
        let frame = TrackFrame(sample, in: format)
        let placement = timeline.locate(sample)
        let shown = frame.shownTime + placement.shift
        guard frame.track.movesClock else { return shown < end ?? .max }
        let end = end ?? start(near: shown) + format.medium.prerollMicroseconds + remaining
        self.end = end
        let limit = end - FrameLimit.tolerance
        remaining = max(1, min(remaining, end - placement.decode))
        var isOver = shown + frame.duration / 2 >= end
        if frame.track.isVideo {
            let last = latest[frame.stream] ?? (.min, shown)
            let isBFrame = shown < last.shown
            isOver = !isBFrame && placement.decode >= limit || shown > last.shown && last.end >= limit
            if shown > last.shown { latest[frame.stream] = (shown, shown + frame.duration) }
        }
        if isOver { running.remove(frame.stream) }
        isReached = running.isEmpty || placement.decode > end + FrameLimit.overrun
        return running.contains(frame.stream)
    }

    /// When the input starts, whose first frame is `shown` then. A live source may state a wrong start.
    private func start(near shown: Int64) -> Int64 {
        let stated = format.medium.startMicroseconds
        return abs(shown - stated) < MonotonicTimeline.jumpLimit ? stated : shown
    }
}
