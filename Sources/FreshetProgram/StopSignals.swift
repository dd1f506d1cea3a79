import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc
import Synchronization

/// The signals that ask a run to end. A thread of their own hears them, since the main thread may be inside a stage
/// that waits (`--threads inline`).
///
/// The first ends all such waiting, and the main thread is to stop the engine. The second ends the process at once.
///
/// `@unchecked Sendable`: after ``listen()`` the thread alone reads the signals; all else is atomic.
final class StopSignals: @unchecked Sendable {
    /// A second signal so soon after the first is no second thought: `timeout` signals the process and its group.
    private static let debounceInterval = Nanoseconds.milliseconds(500)

    private let wakeup: Wakeup
    private let source: SignalSource
    private let requested = Atomic<Bool>(false)
    /// Lives as long as the process.
    private var thread: LoopThread?

    /// Takes the signals from now on; to be made before any thread.
    init() throws(PipelineError) {
        do {
            wakeup = try Wakeup()
            source = try SignalSource()
        } catch { throw PipelineError(.failure, error.description) }
    }

    /// A descriptor that becomes readable with the first signal.
    var number: Int32 { wakeup.number }
    /// True from the first signal on.
    var isStopRequested: Bool { requested.load(ordering: .acquiring) }

    /// Acts on the signals from now on, those included that have come since they were taken.
    func listen() throws(PipelineError) {
        thread = LoopThread(name: "freshet-signals") { [self] in run() }
        if thread == nil { throw PipelineError(.failure, "the system gives no more threads") }
    }

    private func run() {
        var first: Instant?
        var readable = pollfd(fd: source.number, events: Int16(POLLIN), revents: 0)
        while true {
            poll(&readable, 1, -1)
            guard source.next() != nil else { continue }
            let now = MonotonicClock.now
            if let first {
                guard now - first >= StopSignals.debounceInterval else { continue }
                ProcessGroups.endAll()
                _exit(CommandLineTool.Status.failure)
            }
            first = now
            MediaInterrupt.request()
            requested.store(true, ordering: .releasing)
            wakeup.signal()
        }
    }
}
