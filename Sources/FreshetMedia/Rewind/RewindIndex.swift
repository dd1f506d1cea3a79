package import FreshetCore
import Synchronization

/// What one channel has recorded for viewers who rewind. It outlasts the channel's runs, and no call waits for the disk.
///
/// The recorder adds what it writes, and a ``RewindScanner`` what earlier runs have left. Times are in Unix milliseconds.
package final class RewindIndex: Sendable {
    private struct State {
        var list = SegmentList()
        var rule = FileRule.unrestricted
        var window: Int64 = 0
        var hiddenBefore: Int64 = 0
        var isLoaded = false
        /// Counts the recordings that it has followed, so that the scanner of a former one adds nothing.
        var generation = 0
        /// The ``RecordingClock/offset`` that the list has followed.
        var clockOffset = RecordingClock.read().offset

        /// Keeps the recording out of the future after the clock has been set back, and returns the time.
        mutating func followClock() -> Int64 {
            let clock = RecordingClock.read()
            if clock.offset < exchange(&clockOffset, with: clock.offset) { list.moveBack(before: clock.wall) }
            return clock.wall
        }
    }

    /// A clock that is in the wrong time zone is off by less. Segments of earlier runs that lie further in the future are
    /// not moved, since the clock has probably not been set yet.
    private static let clockErrorLimit: Int64 = 2 * 86_400_000

    /// Where the channel has its own recording.
    package let folder: RewindFolder?
    let channel: String
    /// Gets the lines for the operator, on any thread.
    let report: @Sendable (String) -> Void
    private let state = Mutex(State())
    private let openNanoseconds = Atomic(Instant.distantFuture.nanoseconds)
    private let backupNanoseconds = Atomic(Instant.distantFuture.nanoseconds)
    private let receivesLive = Atomic(false)

    /// An empty index of the closed `channel`, which has its own recording in `folder`.
    package init(channel: String, folder: RewindFolder? = nil, report: @escaping @Sendable (String) -> Void) {
        self.channel = channel
        self.folder = folder
        self.report = report
    }

    /// Media that arrives from this time on is recorded as open. While viewers need a token, it is in the distant future.
    package var openSince: Instant {
        get { Instant(nanoseconds: openNanoseconds.load(ordering: .relaxed)) }
        set { openNanoseconds.store(newValue.nanoseconds, ordering: .relaxed) }
    }

    /// Media that arrives from this time on is the backup's. While the programme plays, it is in the distant future.
    package var backupSince: Instant {
        get { Instant(nanoseconds: backupNanoseconds.load(ordering: .relaxed)) }
        set { backupNanoseconds.store(newValue.nanoseconds, ordering: .relaxed) }
    }

    /// The channel's source is a receiver, whose packets say when they have arrived.
    package var isReceivedLive: Bool {
        get { receivesLive.load(ordering: .relaxed) }
        set { receivesLive.store(newValue, ordering: .relaxed) }
    }

    /// All before this time is hidden from every view.
    package var hiddenBefore: Int64 {
        get { state.withLock { $0.hiddenBefore } }
        set { state.withLock { $0.hiddenBefore = newValue } }
    }

    /// How far back it reaches, in milliseconds; 0 while the channel has no `rewind`.
    package var window: Int64 { state.withLock { $0.window } }
    /// True once the sidecars of earlier runs have been read.
    package var isLoaded: Bool { state.withLock { $0.isLoaded } }

    /// The rule for the segment at `path`. The channel's own recording is the service's, whoever defines the channel.
    func rule(for path: String) -> FileRule {
        folder?.contains(path) == true ? .unrestricted : state.withLock { $0.rule }
    }

    /// Forgets all segments, and follows the channel's own recording and its `record` for `window`. Returns the scanner
    /// that finds their earlier segments; `nil` without a window.
    package func follow(_ record: Recorder.Options?, window: Nanoseconds) -> RewindScanner? {
        let generation = state.withLock { state in
            state.list = SegmentList()
            state.window = window.count / 1_000_000
            state.rule = record?.fileRule ?? .unrestricted
            state.isLoaded = false
            state.generation += 1
            return state.generation
        }
        let recordings = [folder?.recording(window: window), record].compactMap { $0 }
        return window > .zero ? RewindScanner(of: recordings, for: self, generation: generation) : nil
    }

    /// What `view` has of the recording. The first span may begin before the window, which moves all the time.
    package func spans(for view: RewindView) -> [RecordedSpan] {
        state.withLock { state in
            let earliest = state.followClock() - state.window
            return state.list.spans(for: view.starting(at: state.hiddenBefore)).filter {
                $0.times.upperBound > earliest
            }
        }
    }

    /// About how many bytes `view` has of `times`.
    package func byteCount(of times: Range<Int64>, for view: RewindView) -> Int64 {
        let view = narrowed(view)
        return withList { $0.byteCount(of: times, for: view) }
    }

    /// The bytes a second of the recording at `time`.
    package func rate(at time: Int64) -> Int {
        let segment = state.withLock { $0.list.segment(at: time, for: .everything) }
        return segment.map { Int($0.byteCount * 1000 / max(1000, $0.end - $0.start)) } ?? 0
    }

    /// `view` within what every viewer may see now.
    func narrowed(_ view: RewindView) -> RewindView {
        state.withLock { state in
            let now = state.followClock()
            return view.starting(at: max(state.hiddenBefore, now - state.window))
        }
    }

    func withList<Result: Sendable>(_ body: (SegmentList) -> Result) -> Result {
        state.withLock { body($0.list) }
    }

    /// The recorder has written `entries` of the segment at `path`.
    func append(_ entries: [SidecarEntry], to path: String) {
        state.withLock { state in
            guard state.window > 0 else { return }
            let now = state.followClock()
            state.list.append(entries, to: path)
            // The segment may have begun before a step of the clock.
            if let last = state.list.segments.last, last.path == path,
                last.end > now + RecordingClock.stepLimit
            {
                state.list.moveBack(before: now)
            }
        }
    }

    /// The sidecars of `segments` have their times.
    func noteSaved(_ segments: [SegmentList.Segment]) { state.withLock { $0.list.noteSaved(segments) } }

    /// The scanner of `generation` has found `segments`. Returns false if that is outdated.
    func insert(_ segments: [SegmentList.Segment], generation: Int) -> Bool {
        state.withLock { state in
            guard generation == state.generation else { return false }
            state.isLoaded = true
            let now = state.followClock()
            if segments.isEmpty { return true }
            let known = Set(state.list.segments.map(\.path))
            var found = SegmentList()
            found.insert(segments.filter { !known.contains($0.path) })
            let lead = (found.segments.last?.end ?? 0) - now
            if (RecordingClock.stepLimit..<Self.clockErrorLimit).contains(lead) {
                found.moveBack(before: min(now, state.list.segments.first?.start ?? now))
            }
            state.list.insert(found.segments)
            return true
        }
    }

    /// Forgets the segments at `paths`, and those that have left the window.
    func remove(_ paths: Set<String>) {
        state.withLock { state in
            let earliest = state.followClock() - state.window
            guard !paths.isEmpty || state.list.segments.first?.end ?? .max < earliest else { return }
            state.list.removeAll { $0.end < earliest || paths.contains($0.path) }
        }
    }
}
