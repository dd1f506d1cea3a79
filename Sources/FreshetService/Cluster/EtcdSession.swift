internal import FreshetCore
internal import FreshetEngine
internal import FreshetNet
internal import FreshetCoordinator
internal import FreshetWire
internal import Synchronization

/// Twice a second, and whenever a client waits: renews the lease, reads the directory and makes the wanted assignments.
/// While etcd does not answer, it asks the other coordinators for their promise instead.
final class EtcdSession {
    private static let renewInterval = Nanoseconds.milliseconds(500)
    /// The least time between two rounds, so that a crowd of clients shares one.
    private static let spacing = Nanoseconds.milliseconds(20)
    /// Assignments of one round at most, so that the lease is renewed in time.
    private static let assignmentLimit = 16
    private static let promiseTimeout = Nanoseconds.milliseconds(400)

    private let directory: EtcdDirectory
    private let peers: HTTPClient
    private let board: ClusterBoard
    private let seat: ClusterSeat
    private let settings: String
    private let endpointCount: Int
    private let log: @Sendable (String) -> Void
    private var poller: Poller
    /// Rounds that have failed in a row.
    private var failureCount = 0
    /// What the log was last told is wrong.
    private var trouble: String?
    /// The refusals that were logged since etcd last answered.
    private var refusals: Set<String> = []

    init(
        _ options: EtcdOptions, _ seat: ClusterSeat, _ coordinator: CoordinatorOptions, _ board: ClusterBoard,
        log: @escaping @Sendable (String) -> Void
    ) throws(ControlError) {
        let tree = coordinator.tree
        let settings =
            "pin=\(Base64URL.encode(seat.pin)) stripes=\(tree.stripeCount) parity=\(tree.hasParity)"
        let directory = EtcdDirectory(
            EtcdClient(try EtcdGateway(options, log: log)), prefix: options.prefix,
            address: board.shared.withLock { $0.state.own.address }, settings: settings,
            streamLimit: coordinator.streamLimit)
        var tls = HTTPClient.TLS()
        tls.pin = seat.pin
        let peers = try HTTPClient(tls)
        do throws(SystemCallError) {
            let made = try Poller()
            try made.add(board.wakeup.number, tag: 0)
            poller = consume made
        } catch { throw .failure(error.message) }
        (self.directory, self.peers, self.settings) = (directory, peers, settings)
        (self.board, self.seat, self.log) = (board, seat, log)
        endpointCount = options.endpoints.count
    }

    /// Registers. The lease of a run that was killed at this address is waited out.
    func begin() throws(ControlError) {
        let deadline = MonotonicClock.now + ClusterState.leaseInterval * 2
        var refusal: String?
        while true {
            do { try round() } catch {
                failureCount += 1
                if error.isRefusal { refusal = error.message }
                // Each endpoint twice, since etcd may be in an election.
                if failureCount < 2 * endpointCount { continue }
                let cause = refusal ?? "\(error.message); check --etcd and that etcd has a quorum"
                throw .failure("cannot use etcd at \(cause)")
            }
            failureCount = 0
            guard let obstacle else { return }
            if directory.mismatch != nil || MonotonicClock.now >= deadline { throw .failure(obstacle) }
            _ = try? poller.wait(until: MonotonicClock.now + EtcdSession.renewInterval)
        }
    }

    /// Works until the coordinator stops.
    func run() {
        while true {
            board.wakeup.drain()
            if let streams = board.shared.withLock({ $0.handover }) { return handOver(streams) }
            let began = MonotonicClock.now
            do {
                try round()
                (failureCount, refusals) = (0, [])
                report(obstacle)
            } catch { fail(error) }
            seat.wake()
            _ = MonotonicClock.sleep(until: began + EtcdSession.spacing)
            // After a failure the other endpoints are tried at once.
            if failureCount % endpointCount == 0 {
                _ = try? poller.wait(until: began + EtcdSession.renewInterval)
            }
        }
    }

    private func round() throws(EtcdError) {
        let (lookupCount, wanted, released) = board.shared.withLock { shared in
            (shared.lookupCount, shared.wanted, shared.released)
        }
        let sent = MonotonicClock.now
        if try !directory.renew() {
            board.shared.withLock { $0.state.loseLease() }
            seat.wake()
            log("the lease in etcd has expired; other coordinators may have taken this one's streams")
        }
        for name in released { try directory.release(name) }
        try directory.register()
        let taken = wanted.prefix(EtcdSession.assignmentLimit)
        try directory.assign(taken)
        let (lease, found) = (directory.lease, directory.directory)
        board.shared.withLock { shared in
            shared.state.confirm(lease, sent: sent, found)
            shared.wanted.subtract(taken)
            shared.released.removeFirst(released.count)
            if taken.count == wanted.count { shared.answeredCount = lookupCount }
        }
        if taken.count < wanted.count { board.wakeup.signal() }
    }

    /// Why this coordinator is not registered; `nil` when it is.
    private var obstacle: String? {
        if directory.isRegistered { return nil }
        guard let (address, theirs) = directory.mismatch else {
            return "another coordinator advertises this address; give each its own --advertise"
        }
        return "the coordinator at \(address) runs with '\(theirs)' and this one with '\(settings)'; "
            + "give all the same --certificate, --key, --stripes and --parity"
    }

    private func fail(_ error: EtcdError) {
        failureCount += 1
        if error.isRefusal, refusals.insert(error.message).inserted {
            log("cannot use etcd at \(error.message)")
        }
        let state = board.shared.withLock { shared in
            shared.state.loseEtcd()
            // Clients are turned away only when every endpoint has failed.
            if failureCount >= endpointCount {
                (shared.answeredCount, shared.wanted) = (shared.lookupCount, [])
            }
            return shared.state
        }
        let sent = MonotonicClock.now
        let objector = state.peers.first { !hasPromised($0, to: state.own.lease) }
        if objector == nil { board.shared.withLock { $0.state.notePromises(sent: sent) } }
        guard failureCount >= 2 * endpointCount else { return }
        if trouble == nil, !error.isRefusal { log("cannot reach etcd at \(error.message)") }
        if let objector, sent >= state.deadline {
            report(
                "without etcd, and with \(objector.address) able to take streams or not answering, this coordinator "
                    + "admits no viewers and repairs no trees; running streams go on")
        } else {
            report(
                "without etcd no new stream can start and no coordinator can take over; running streams go on"
            )
        }
    }

    private func hasPromised(_ peer: StreamDirectory.Registration, to lease: Int64) -> Bool {
        let url = "https://\(peer.address)/promise"
        guard let (status, body) = try? peers.request(url, timeout: EtcdSession.promiseTimeout),
            status == 200,
            case .array(let leases)? = (try? JSONParser.parse(body.span.bytes))?["leases"]
        else { return false }
        return leases.contains(.integer(lease))
    }

    private func report(_ now: String?) {
        if now != trouble { log(now ?? "etcd answers, and this coordinator is registered") }
        trouble = now
    }

    private func handOver(_ streams: [String]) {
        board.shared.withLock { $0.state.loseLease() }
        for attempt in 1...endpointCount {
            do {
                try directory.resign()
                try directory.assign(streams)
                break
            } catch {
                if attempt == endpointCount { return log("cannot hand the streams over: \(error.message)") }
            }
        }
        let found = directory.directory
        board.shared.withLock { $0.state.confirm(0, sent: .zero, found) }
        for name in streams {
            guard let owner = found.streams[name]?.owner else { continue }
            log("stream '\(name)' is handed over to \(owner.address)")
        }
    }
}
