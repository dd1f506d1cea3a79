internal import FreshetCore

/// Decides where a client connects next, and when.
///
/// A round tries every address of every host once, without waiting between them. A redirect goes first. Rounds are
/// separated by a back-off.
struct ControlTargets {
    /// One address of one host.
    struct Target: Equatable {
        let endpoint: ControlEndpoint
        /// `nil` when the host's name does not resolve.
        let address: SocketAddress?
    }

    /// Hosts that are remembered beside those of the URL.
    private static let learnedLimit = 32
    /// An eager client waits at most so long between its first so many rounds.
    private static let eager = (wait: Nanoseconds.milliseconds(500), roundCount: 240)

    private let given: [ControlEndpoint]
    private let isEager: Bool
    /// The hosts that coordinators have named.
    private(set) var learned: [ControlEndpoint] = []
    private var round: [Target] = []
    private var failedRoundCount = 0
    private var backOff = BackOff()
    private var redirect: ControlEndpoint?
    private var isRedirected = false
    private var hasSeveralAddresses = false
    /// The target of the latest attempt.
    private(set) var current: Target

    /// Targets at `endpoints`. A client that `isEager` backs off only after two minutes.
    init(_ endpoints: [ControlEndpoint], isEager: Bool = false) {
        given = endpoints
        self.isEager = isEager
        current = Target(endpoint: endpoints[0], address: nil)
    }

    /// True when there is another target to turn to.
    var hasAlternative: Bool { hasSeveralAddresses || given.count + learned.count > 1 }

    /// True when the last attempt was the last of its round.
    var isRoundOver: Bool { round.isEmpty && redirect == nil }

    /// How long an attempt may go unanswered. It grows, because a busy coordinator takes long for its TLS handshakes.
    var attemptTimeout: Nanoseconds { .seconds(3 * Int64(1 + min(failedRoundCount / 3, 3))) }

    /// Adds hosts that a coordinator has named.
    mutating func learn(_ endpoints: [ControlEndpoint]) {
        for endpoint in endpoints where !given.contains(endpoint) && !learned.contains(endpoint) {
            learned.append(endpoint)
        }
        learned = learned.suffix(ControlTargets.learnedLimit)
    }

    /// The next attempt goes to `endpoint`.
    mutating func redirect(to endpoint: ControlEndpoint) {
        redirect = endpoint
        learn([endpoint])
    }

    /// The hosts whose addresses the next attempt needs. Names are looked up again for each round.
    var endpointsToResolve: [ControlEndpoint] {
        redirect.map { [$0] } ?? (round.isEmpty ? given + learned : [])
    }

    /// Begins an attempt. `resolve` gives the addresses of the ``endpointsToResolve``.
    mutating func next(resolve: (ControlEndpoint) -> [SocketAddress]) -> Target {
        func targets(of endpoint: ControlEndpoint) -> [Target] {
            let found = resolve(endpoint).map { Target(endpoint: endpoint, address: $0) }
            return found.isEmpty ? [Target(endpoint: endpoint, address: nil)] : found
        }
        isRedirected = redirect != nil
        if let endpoint = redirect {
            let first = targets(of: endpoint)
            round = first + round.filter { !first.contains($0) }
            redirect = nil
        } else if round.isEmpty {
            for target in (given + learned).flatMap(targets)
            where target.address == nil || !round.contains(where: { $0.address == target.address }) {
                round.append(target)
            }
            hasSeveralAddresses = round.count > 1
            // The one that has just failed comes last.
            if let last = current.address {
                round = round.filter { $0.address != last } + round.filter { $0.address == last }
            }
        }
        current = round.removeFirst()
        return current
    }

    /// The attempt has ended, after its connection was open for `duration`; how long to wait before the next.
    mutating func ended(after duration: Nanoseconds, _ random: inout PRNG) -> Nanoseconds {
        if duration > .seconds(10) {
            backOff.reset()
            failedRoundCount = 0
            round = []
            isRedirected = false
        }
        // Two coordinators that redirect to each other must not keep a client busy.
        guard isRoundOver || redirect != nil && isRedirected else { return .zero }
        failedRoundCount += 1
        if isEager, failedRoundCount <= ControlTargets.eager.roundCount {
            var brief = BackOff(base: ControlTargets.eager.wait)
            return brief.next(&random)
        }
        // A takeover needs some seconds, so with several targets the wait grows at a third of the pace.
        var grown = backOff
        defer { if !hasAlternative || failedRoundCount % 3 == 0 { backOff = grown } }
        return grown.next(&random)
    }
}
