import FreshetCore
import Glibc
import Synchronization

/// Enters the gaps that follow a run's last complete file into its mark, since the index has its row already.
/// A file that has bytes and is not complete shows by itself that the run was cut short.
final class RunEnd: Sendable {
    private struct State {
        var complete: (path: String, mark: RecordMark)?
        var openPaths: Set<String> = []

        func amend(by mark: RecordMark) { if let complete { mark.write(to: complete.path) } }
    }

    private let state = Mutex(State())

    func noteOpened(_ path: String) { state.withLock { _ = $0.openPaths.insert(path) } }

    func noteComplete(_ path: String, mark: RecordMark) {
        state.withLock {
            $0.openPaths.remove(path)
            $0.complete = (path, mark)
        }
    }

    /// The last complete file has this `mark` now, with more gaps.
    func amend(by mark: RecordMark) { state.withLock { $0.amend(by: mark) } }

    /// The disk has failed. Nothing is missing if the file with `finalNumber` is complete.
    func noteFailure(finalNumber: Int?) {
        state.withLock { state in
            defer { state.complete = nil }
            guard var mark = state.complete?.mark, let end = mark.end?.duration, mark.number != finalNumber,
                state.openPaths.allSatisfy({ stat.of($0)?.st_size ?? 0 == 0 })
            else { return }
            mark.gaps.append(RecordingGap(cutAt: end, time: mark.time(at: end)))
            state.amend(by: mark)
        }
    }
}
