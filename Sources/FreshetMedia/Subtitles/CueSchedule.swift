/// Decides when one track of subtitles sends what. DVB has no overlapping cues and no ends, so each change of the cues
/// that are shown is a new picture. Times are in microseconds.
///
/// What is shown is repeated at keyframes and every second, for viewers who join. The text always is, and the picture as
/// far as the track stays within its bit rate.
struct CueSchedule<Content> {
    struct Cue {
        var start: Int64
        var end: Int64
        var content: Content
        fileprivate var isShown = false

        init(start: Int64, end: Int64, content: Content) {
            self.start = start
            self.end = end
            self.content = content
        }
    }

    /// What to send.
    enum Update {
        case change([Cue])
        case repetition(hasPicture: Bool)
    }

    /// A token bucket.
    private struct Budget {
        let bitsPerSecond: Int64
        /// For so long an unused rate is saved up.
        let depth: Int64
        /// When all that was sent is paid for.
        var time = Int64.min / 2

        func time(after byteCount: Int, at now: Int64) -> Int64 {
            max(time, now - depth) + Int64(byteCount) * 8_000_000 / bitsPerSecond
        }
    }

    /// So many cues may be shown at once, and so many more may wait.
    static var shownLimit: Int { 64 }
    private static var waitingLimit: Int { 1024 }
    private static var repetitionInterval: Int64 { 1_000_000 }
    /// Keyframes may be closer, and a picture that changes so soon is not worth a repetition.
    private static var shortestInterval: Int64 { 400_000 }
    /// Decoders remove a picture after 30 s.
    private static var longestInterval: Int64 { 20_000_000 }

    /// True once cues were left out or delayed, because they came too fast.
    private(set) var wasOverloaded = false
    private var cues: [Cue] = []
    /// Nothing is sent for an earlier time.
    private var floor: Int64
    private var nextRepetition: Int64
    private var lastKeyframe = Int64.min / 2
    private var lastPicture: (time: Int64, byteCount: Int)
    private var repetitions = Budget(bitsPerSecond: 45_000, depth: 10_000_000)
    /// The rate at which a decoder takes subtitles (ETSI EN 300 743 §5).
    private var changes = Budget(bitsPerSecond: 400_000, depth: 2_000_000)

    /// A schedule that begins at `time`, with an empty picture.
    init(at time: Int64) {
        floor = time
        nextRepetition = time
        lastPicture = (time, 0)
    }

    /// True while a cue is shown.
    var isShowing: Bool { cues.contains(where: \.isShown) }

    mutating func add(_ cue: Cue) {
        if cues.count < Self.waitingLimit { cues.append(cue) } else { wasOverloaded = true }
    }

    /// Ends the cues whose content `matches` at `time`, unless they end before.
    mutating func end(at time: Int64, where matches: (Content) -> Bool = { _ in true }) {
        for index in cues.indices where matches(cues[index].content) {
            cues[index].end = min(cues[index].end, time)
        }
    }

    /// A keyframe asks for a repetition at `time`.
    mutating func noteKeyframe(at time: Int64) {
        guard time - lastKeyframe >= Self.shortestInterval else { return }
        lastKeyframe = time
        nextRepetition = time
    }

    /// Nothing more is sent for a time before `time`.
    mutating func skip(to time: Int64) { floor = max(floor, time) }

    /// The next update up to `limit`. Its size must then be given to ``noteSent(_:at:hasPicture:)``. Nothing is repeated
    /// from `pause` on.
    mutating func next(upTo limit: Int64, pause: Int64 = .max) -> (time: Int64, update: Update)? {
        while true {
            let due = cues.lazy.map { $0.isShown ? $0.end : $0.start }.min().map { max($0, floor) } ?? .max
            let time = max(due, changes.time)
            // A repetition follows the frame of its time.
            if case let repetition = max(nextRepetition, floor), repetition < min(time, limit, pause) {
                return (repetition, .repetition(hasPicture: repeatsPicture(at: repetition, before: time)))
            }
            guard time <= limit else { return nil }
            if time > due { wasOverloaded = true }
            if let shown = change(at: time) { return (time, .change(shown)) }
        }
    }

    /// The last update has taken `byteCount` bytes of the stream.
    mutating func noteSent(_ byteCount: Int, at time: Int64, hasPicture: Bool) {
        floor = time + 1000
        if time >= lastKeyframe { nextRepetition = time + Self.repetitionInterval }
        if hasPicture { lastPicture = (time, byteCount) }
        repetitions.time = repetitions.time(after: byteCount, at: time)
        changes.time = changes.time(after: byteCount, at: time)
    }

    private func repeatsPicture(at time: Int64, before change: Int64) -> Bool {
        if !isShowing || time - lastPicture.time >= Self.longestInterval { return true }
        return time + Self.shortestInterval < change
            && repetitions.time(after: lastPicture.byteCount, at: time) <= time
    }

    /// The cues that are shown from `time` on; `nil` if they are the same as before.
    private mutating func change(at time: Int64) -> [Cue]? {
        var hasChanged = cues.contains { $0.isShown && $0.end <= time }
        cues.removeAll { $0.end <= time }
        for index in cues.indices where !cues[index].isShown && cues[index].start <= time {
            cues[index].isShown = true
            hasChanged = true
        }
        guard hasChanged else { return nil }
        let shown = cues.filter(\.isShown)
        if shown.count > Self.shownLimit { wasOverloaded = true }
        return shown.suffix(Self.shownLimit)
    }
}
