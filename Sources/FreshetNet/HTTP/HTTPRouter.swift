import FreshetCore
import Synchronization

/// A request on its way to the handler.
final class RouteJob: Sendable {
    let request: HTTPRequest
    let deliver: @Sendable (HTTPAnswer) -> Void
    private let cancelled = Atomic(false)

    /// `deliver` gets the answer when that is ready, on a thread of the router's.
    init(_ request: HTTPRequest, deliver: @escaping @Sendable (HTTPAnswer) -> Void) {
        self.request = request
        self.deliver = deliver
    }

    var isCancelled: Bool { cancelled.load(ordering: .relaxed) }

    /// The client has gone.
    func cancel() { cancelled.store(true, ordering: .relaxed) }
}

/// Runs an ``HTTPHandler`` on two threads: one for reports, which may take long, and one for the requests of players.
final class HTTPRouter: Sendable {
    private let handler: any HTTPHandler
    private let players: RouteWorker
    private let reports: RouteWorker
    private let threads: [LoopThread]

    init(_ handler: any HTTPHandler) throws(SystemCallError) {
        self.handler = handler
        players = RouteWorker(handler, sharesAnswers: false)
        reports = RouteWorker(handler, sharesAnswers: true)
        threads = [
            LoopThread(name: "freshet-routes", players.run), LoopThread(name: "freshet-reports", reports.run),
        ]
        .compactMap { $0 }
        guard threads.count == 2 else { throw SystemCallError(message: "cannot start a thread") }
    }

    deinit { stop() }

    /// See ``HTTPHandler/mayUseReserve(_:)``.
    func mayUseReserve(_ request: HTTPRequest) -> Bool { handler.mayUseReserve(request) }

    func submit(_ job: RouteJob) {
        (handler.isReport(job.request) ? reports : players).update { $0.jobs.append(job) }
    }

    /// Polls the answers that were not ready.
    func poll() { for worker in [players, reports] { worker.update { $0.mustPoll = true } } }

    func stop() {
        for worker in [players, reports] { worker.update { $0.isStopped = true } }
        for thread in threads { thread.join() }
    }
}

/// Answers requests in their order, and polls the answers that are not ready.
private final class RouteWorker: @unchecked Sendable {
    // Safe to share: `orders` is used with the condition locked, and `pending` by the worker's thread.
    struct Orders {
        var jobs: [RouteJob] = []
        var mustPoll = false
        var isStopped = false
    }

    private static let pollInterval = Nanoseconds.milliseconds(50)

    private let handler: any HTTPHandler
    private let sharesAnswers: Bool
    private let condition = Condition()
    private var orders = Orders()
    private var pending: [(job: RouteJob, poll: () -> HTTPAnswer?)] = []

    init(_ handler: any HTTPHandler, sharesAnswers: Bool) {
        self.handler = handler
        self.sharesAnswers = sharesAnswers
    }

    func update(_ change: (inout Orders) -> Void) {
        condition.withLock { change(&orders) }
        condition.broadcast()
    }

    @Sendable func run() {
        var pollDeadline = Instant.zero
        while case let taken = takeOrders(until: pending.isEmpty ? nil : pollDeadline), !taken.isStopped {
            answer(taken.jobs)
            guard taken.mustPoll || MonotonicClock.now >= pollDeadline else { continue }
            pollDeadline = MonotonicClock.now + Self.pollInterval
            for (job, poll) in exchange(&pending, with: []) where !job.isCancelled {
                if let answer = poll() { finish(job, with: answer) } else { pending.append((job, poll)) }
            }
        }
        pending = []
    }

    private func takeOrders(until deadline: Instant?) -> Orders {
        condition.withLock {
            func hasOrders() -> Bool { !orders.jobs.isEmpty || orders.mustPoll || orders.isStopped }
            if let deadline {
                condition.wait(timeout: deadline - MonotonicClock.now, until: hasOrders)
            } else {
                condition.wait(until: hasOrders)
            }
            return exchange(&orders, with: Orders())
        }
    }

    /// All of `jobs` came before any is answered, so equal requests can share an answer that is stale for none.
    private func answer(_ jobs: [RouteJob]) {
        var shared: [HTTPRequest: HTTPAnswer] = [:]
        for job in jobs where !job.isCancelled || !job.request.isReading {
            let key = sharesAnswers && job.request.isReading ? job.request.ofAnyClient : nil
            let answer = key.flatMap { shared[$0] } ?? handler.answer(job.request)
            if let key, answer.status == 200, case .bytes = answer.body { shared[key] = answer }
            finish(job, with: answer)
        }
    }

    private func finish(_ job: RouteJob, with answer: HTTPAnswer) {
        if case .later(let poll) = answer.body { pending.append((job, poll)) } else { job.deliver(answer) }
    }
}
