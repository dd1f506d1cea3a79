internal import FreshetCore
internal import FreshetNet
internal import Synchronization

/// The state of a supervised stage, shared with the service's thread.
final class StageHealth: Sendable {
    /// A state, with the reason of a failure.
    struct Status {
        var state: OutputReport.State
        var error = ""
        var failureCount = 0
    }

    private struct Shared {
        var supervised: Status
        var own: Status?
        var byteCount = 0
        /// Why it counts as failed although its thread reports nothing, and how often that has happened.
        var stall: String?
        var stallCount = 0
    }

    /// How often a recording has written to its files.
    let writeCount = Atomic(0)
    private let shared: Mutex<Shared>

    init(_ state: OutputReport.State = .starting) { shared = Mutex(Shared(supervised: Status(state: state))) }

    /// The supervisor's stage is in `state`.
    func set(_ state: OutputReport.State) {
        shared.withLock { ($0.supervised.state, $0.supervised.error) = (state, "") }
    }

    /// The stage has thrown `error`, and is gone.
    func fail(_ error: StageError) {
        shared.withLock { shared in
            let count = shared.supervised.failureCount + (shared.own?.failureCount ?? 0) + 1
            shared.supervised = Status(state: .failed, error: error.message, failureCount: count)
            shared.own = nil
        }
    }

    /// What the stage says of itself while it runs. It reports its own failures as notices.
    func report(_ status: Status) { shared.withLock { $0.own = status } }

    /// The stage makes no progress, for `reason`; `nil` when it does.
    func setStall(_ reason: String?) {
        shared.withLock { shared in
            if shared.stall == nil, reason != nil { shared.stallCount += 1 }
            shared.stall = reason
        }
    }

    /// What the stage has thrown, until it works again.
    var failure: String? { shared.withLock { $0.supervised.state == .failed ? $0.supervised.error : nil } }

    /// It has output so many more bytes.
    func add(byteCount: Int) { shared.withLock { $0.byteCount += byteCount } }

    /// Fills in what `report` says of this stage.
    func describe(into report: inout OutputReport) {
        shared.withLock { shared in
            // A failure that lasted to the end stays in sight.
            let state = shared.supervised.state
            let own =
                state == .running || state == .stopped && shared.own?.state == .failed ? shared.own : nil
            let status = own ?? shared.supervised
            (report.state, report.error, report.byteCount) = (status.state, status.error, shared.byteCount)
            report.failureCount = shared.supervised.failureCount + (shared.own?.failureCount ?? 0)
            report.hasOwnNotices = own != nil
            report.failureCount += shared.stallCount
            guard let stall = shared.stall, report.state != .failed else { return }
            report.state = .failed
            report.error = stall
            report.hasOwnNotices = false
        }
    }
}
