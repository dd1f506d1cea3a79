import CFFmpeg
import FreshetCore

/// Begins an input at the keyframe at or before a time. The container has only been moved somewhere near that time.
///
/// Times are in microseconds.
final class FrameSeek: FrameReader {
    /// Where to begin.
    enum Target {
        /// So long after the medium's start.
        case offset(Int64)
        /// So long after the first keyframe is decoded.
        case afterKeyframe(Int64)
    }

    /// What the search has found.
    enum Outcome: Equatable {
        case found
        /// The frames begin too late: none is a keyframe at or before the target.
        case noKeyframe
        case noFrames
        /// The medium ends at or before the target.
        case pastEnd(length: Int64)
    }

    /// Containers round times to milliseconds.
    private static let tolerance: Int64 = 1000
    /// Audio so far past the target ends the search where the video pauses.
    private static let overrun: Int64 = 1_000_000

    private let reader: FrameReader
    private var format = MediaFormat([], .init())
    /// The number of the video track that decides the start.
    private var video: Int?
    /// The frames from the last keyframe on, and when that keyframe is shown.
    private var kept: [TrackFrame] = []
    private var keptByteCount = 0
    private var keyframeTime: Int64?
    /// Audio that ends by this time is left out.
    private var start: Int64?
    private var decodable = DecodableStart()
    private var early: ArraySlice<FrameEvent> = []

    init(_ reader: FrameReader) { self.reader = reader }

    override var usedOptions: Set<String>? { reader.usedOptions }
    override var isEndless: Bool { reader.isEndless }
    override var subtitleCount: Int { reader.subtitleCount }

    /// Reads up to `target`. After ``Outcome/noKeyframe`` the input can still be read, with video from its next
    /// keyframe on.
    func find(_ target: Target) throws(StageError) -> Outcome {
        var origin: Int64?
        var time: Int64?
        var end: Int64?
        while let event = try reader.next() {
            guard let frame = note(event) else { continue }
            let shown = frame.shownTime
            let isKeyframe = frame.stream == video && frame.sample.isKeyframe
            origin = origin ?? format.medium.startMicroseconds
            switch target {
            case .offset(let duration): time = origin.map { $0 + duration }
            case .afterKeyframe(let duration):
                if time == nil, isKeyframe || video == nil { time = frame.time + duration }
            }
            keep(frame, isKeyframe: isKeyframe, target: time)
            guard frame.track.movesClock, let time else { continue }
            end = max(end ?? shown, shown + frame.duration)
            let limit = time + (frame.stream == video || video == nil ? 0 : FrameSeek.overrun)
            if frame.time > limit + FrameSeek.tolerance { return begin(at: time) }
        }
        guard let time, let end, let origin else { return .noFrames }
        return end > time + FrameSeek.tolerance ? begin(at: time) : .pastEnd(length: end - origin)
    }

    override func next() throws(StageError) -> FrameEvent? {
        if let event = early.popFirst() { return event }
        while let event = try reader.next() {
            if case .format = event { start = nil }
            guard case .frame(let sample) = event, start != nil else { return event }
            if admits(TrackFrame(sample, in: format)) { return event }
        }
        return nil
    }

    /// Takes an event of the search, and returns its frame if it is one.
    private func note(_ event: FrameEvent) -> TrackFrame? {
        switch event {
        case .frame(let sample): return TrackFrame(sample, in: format)
        case .notice: early.append(event)
        case .format(let next):
            format = next
            video = next.tracks.firstIndex { $0.isVideo && $0.movesClock && $0.isKnown }
            forgetKeyframe()
        }
        return nil
    }

    private func keep(_ frame: TrackFrame, isKeyframe: Bool, target: Int64?) {
        let shown = frame.shownTime
        if isKeyframe, let target, shown <= target + FrameSeek.tolerance {
            keyframeTime = shown
            kept.removeAll { $0.stream == video || FrameSeek.end(of: $0) <= shown }
            keptByteCount = 0
        }
        guard keyframeTime != nil || FrameSeek.end(of: frame) > target ?? .min else { return }
        kept.append(frame)
        keptByteCount += frame.sample.bytes.count + InterleaveLimits.frameOverhead
        if keptByteCount > InterleaveLimits.byteCount { forgetKeyframe() }
    }

    /// A subtitle without a duration lasts until the next one.
    private static func end(of frame: TrackFrame) -> Int64 {
        let isOpen = frame.duration == 0 && frame.track.isConvertedSubtitle
        return frame.shownTime + (isOpen ? InputContainer.subtitleLookBack : frame.duration)
    }

    private func forgetKeyframe() {
        kept = []
        keptByteCount = 0
        keyframeTime = nil
    }

    private func begin(at target: Int64) -> Outcome {
        start = keyframeTime ?? target
        var medium = format.medium
        medium.startMicroseconds = keyframeTime ?? target
        medium.prerollMicroseconds = max(0, target - medium.startMicroseconds)
        let entries = format.entries.map { MediaFormat.Entry(track: $0.track, isStopped: $0.isStopped) }
        early.append(.format(MediaFormat(entries, medium)))
        early += kept.filter(admits).map { .frame($0.sample) }
        kept = []
        return keyframeTime != nil || video == nil ? .found : .noKeyframe
    }

    private func admits(_ frame: TrackFrame) -> Bool {
        if frame.stream == video { return decodable.admits(frame) }
        guard let start, FrameSeek.end(of: frame) <= start else { return true }
        // A time that is further back is after a jump of the clock.
        return start - frame.shownTime > MonotonicTimeline.jumpLimit
    }
}
