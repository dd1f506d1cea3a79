package import FreshetCore
internal import FreshetNet

/// Says when an HTTP server has turned clients away for lack of descriptors or of time: each at most once a minute.
package struct ServerWarnings {
    /// How much of a counter has been reported.
    private struct Reported {
        var count = 0
        var deadline = Instant.zero

        /// How much `total` has grown, when that is due to be said.
        mutating func news(of total: @autoclosure () -> Int, at now: Instant) -> Int? {
            guard now >= deadline, case let total = total(), total > count else { return nil }
            deadline = now + .seconds(60)
            return total - exchange(&count, with: total)
        }
    }

    private var shed = Reported()
    private var refused = Reported()

    /// Nothing has been reported.
    package init() {}

    /// The next line for the log about `server`.
    package mutating func next(of server: ServerHandle, at now: Instant) -> String? {
        if let count = shed.news(of: server.shedCount, at: now) {
            return
                "\(count) HTTP \(count == 1 ? "connection was" : "connections were") closed at the limit of "
                + "\(ProcessUsage.withoutDescriptors.descriptors.limit) open files; raise it with LimitNOFILE or ulimit -n"
        }
        return refused.news(of: server.overloadRefusalCount, at: now).map { count in
            "the HTTP server is overloaded, and has refused \(count) new \(count == 1 ? "viewer" : "viewers") "
                + "with status 503; it needs more cores or threads, or peers"
        }
    }
}
