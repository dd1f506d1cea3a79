internal import FreshetCore
internal import FreshetNet

/// Tells a channel whether the datagrams of a sending stage leave the host.
struct SendHealth {
    private static let interval = Nanoseconds.seconds(1)

    private let health: StageHealth
    private var status = StageHealth.Status(state: .running)
    private var last = (time: Instant.zero, offered: 0, unsent: 0)

    init(_ health: StageHealth) { self.health = health }

    /// The stage has failed if nine in ten datagrams of the last interval were not sent.
    mutating func update(
        from sender: StreamSender, to requests: [DestinationRequest], context: borrowing StageContext
    ) {
        let offered = context.counters[.packetsOut] * requests.count
        guard context.now - last.time >= SendHealth.interval, offered > last.offered else { return }
        let unsent = sender.unsent
        let hasFailed = (unsent.count - last.unsent) * 10 >= (offered - last.offered) * 9
        last = (context.now, offered, unsent.count)
        guard hasFailed != (status.state == .failed) else { return }
        let cause = unsent.cause.map { "\($0)" } ?? "the host is down, or the link to it is too slow"
        status = StageHealth.Status(
            state: hasFailed ? .failed : .running,
            error: hasFailed ? "cannot send to \(requests[0].url): \(cause)" : "",
            failureCount: status.failureCount + (hasFailed ? 1 : 0))
        health.report(status)
    }
}
