import FreshetCore
import Glibc
import Synchronization

/// Knows the files with which a run of the recorder would end, so that a disk that fails between two of them leaves a gap.
/// A file that has bytes and is not complete shows that by itself.
final class RunEnd: Sendable {
    private struct State {
        var complete: (path: String, mark: RecordMark)?
        var openPaths: Set<String> = []
    }

    private let state = Mutex(State())

    func noteOpened(_ path: String) { state.withLock { _ = $0.openPaths.insert(path) } }

    func noteComplete(_ path: String, mark: RecordMark) {
        state.withLock {
            $0.openPaths.remove(path)
            $0.complete = (path, mark)
        }
    }

    /// The disk has failed. Nothing is missing if the file with `finalNumber` is complete.
    func noteFailure(finalNumber: Int?) {
        let (complete, openPaths) = state.withLock { ($0.complete.take(), $0.openPaths) }
        guard let complete, let end = complete.mark.end?.duration, complete.mark.number != finalNumber,
            openPaths.allSatisfy({ stat.of($0)?.st_size ?? 0 == 0 })
        else { return }
        var mark = complete.mark
        mark.gaps.append(RecordingGap(cause: .cut, time: mark.time(at: end), from: end, to: end))
        mark.write(to: complete.path)
    }
}
