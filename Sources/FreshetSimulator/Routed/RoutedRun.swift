import FreshetCore

/// Runs a ``RoutedPlan`` in virtual time, and judges what its viewers have put out and said.
struct RoutedRun {
    private static let end = Instant.zero + .seconds(16)

    private(set) var violation: Violation?
    private let plan: RoutedPlan
    private let network: RoutedNetwork
    private var viewers: [RoutedViewer?]
    /// By host: the time of its deadline in the queue.
    private var scheduled: [Instant]

    /// Runs what `random` draws, to its end.
    init(random: PRNG) {
        var ofPlan = random.split(by: 0)
        plan = RoutedPlan(random: &ofPlan)
        network = RoutedNetwork(plan, random: random.split(by: 1))
        viewers = Array(repeating: nil, count: plan.viewers.count)
        scheduled = Array(repeating: .distantFuture, count: plan.viewers.count + 1)
        let sender = RoutedSender(plan, network: network, random: random.split(by: 2))
        schedule(0, at: RoutedPlan.sourceStartsAt)
        for (index, viewer) in plan.viewers.enumerated() { schedule(index + 1, at: viewer.joinsAt) }
        while let event = network.queue.popFirst(through: Self.end) { handle(event, sender, random: random) }
        for index in viewers.indices where violation == nil {
            guard let viewer = viewers[index],
                let (invariant, detail) = RoutedChecker(plan, network, viewer, host: index + 1).problem
            else { continue }
            violation = Violation(
                invariant: invariant, time: Self.end, host: "member-\(index + 1)", detail: detail)
        }
    }

    var digest: Digest { network.digest }
    var droppedCount: Int { network.droppedCounts.reduce(0, +) }
    var lostCount: Int { viewers.reduce(0) { $0 + Int($1?.lostCount ?? 0) } }

    /// The plan, and what each viewer has said and got.
    var story: [String] {
        plan.lines
            + viewers.enumerated().flatMap { index, viewer in
                let name = "member-\(index + 1)"
                let got =
                    viewer?.output.map { "\($0.count) of packets \($0.first)...\($0.last)" } ?? "nothing"
                return (viewer?.notices ?? []).map { "\(Violation.seconds($0.at)) \(name): \($0.text)" }
                    + [
                        "\(name) has \(got); \(network.droppedCounts[index + 1]) dropped, \(viewer?.lostCount ?? 0) lost"
                    ]
            }
    }

    private mutating func handle(
        _ event: Event<RoutedNetwork.Happening>, _ sender: RoutedSender, random: PRNG
    ) {
        let (host, now) = (Int(event.target), event.time)
        network.now = now
        let datagram = event.kind == .arrival ? network.take(slot: event.cargo) : nil
        if datagram == nil {
            guard scheduled[host] == now else { return }
            scheduled[host] = .distantFuture
        }
        guard host > 0 else {
            if let datagram { sender.receive(datagram, now: now) }
            sender.run(now: now)
            return schedule(host, at: sender.nextDeadline)
        }
        guard now >= plan.viewers[host - 1].joinsAt else { return }
        let viewer =
            viewers[host - 1]
            ?? RoutedViewer(plan, host: host, network: network, random: random.split(by: UInt64(2 + host)))
        viewers[host - 1] = viewer
        if let datagram { viewer.receive(datagram, now: now) }
        viewer.run(now: now)
        schedule(host, at: viewer.nextDeadline)
    }

    private mutating func schedule(_ host: Int, at deadline: Instant?) {
        guard let deadline else { return }
        // A turn takes time, so a host that is always due does not stop the clock.
        let time = max(deadline, network.now + .microseconds(10))
        guard time < scheduled[host] else { return }
        scheduled[host] = time
        network.queue.insert(.deadline, at: time, target: Int32(host))
    }
}
