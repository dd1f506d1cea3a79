internal import FreshetCore
internal import FreshetNet

/// Informs a channel of the failures that an output survives by itself and reports only in notices.
struct OutputMonitor {
    /// Drops are judged over this time.
    private static let interval = Nanoseconds.seconds(1)

    private let health: StageHealth
    private var status = StageHealth.Status(state: .running)
    private var last = (time: Instant.zero, offered: 0, dropped: 0)

    /// A monitor for the stage that has `health`; `nil` outside a channel.
    init?(_ health: StageHealth?) {
        guard let health else { return nil }
        self.health = health
    }

    /// For an output whose stage does not count its bytes.
    func add(byteCount: Int) { if status.state != .failed { health.add(byteCount: byteCount) } }

    /// The output has this `failure` now, or none.
    mutating func note(failure: @autoclosure () -> String, if hasFailed: Bool) {
        guard hasFailed != (status.state == .failed) else { return }
        status = StageHealth.Status(
            state: hasFailed ? .failed : .running, error: hasFailed ? failure() : "",
            failureCount: status.failureCount + (hasFailed ? 1 : 0))
        health.report(status)
    }

    /// The output has `failure` if it has dropped nine in ten of the packets that were offered in the last interval.
    mutating func note(offered: Int, dropped: Int, now: Instant, failure: @autoclosure () -> String) {
        guard now - last.time >= OutputMonitor.interval, offered > last.offered else { return }
        note(failure: failure(), if: (dropped - last.dropped) * 10 >= (offered - last.offered) * 9)
        last = (now, offered, dropped)
    }
}
