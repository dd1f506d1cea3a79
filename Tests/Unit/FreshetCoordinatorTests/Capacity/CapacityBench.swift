import FreshetCore
import FreshetWire

@testable import FreshetCoordinator

/// Members that test their uplinks, below a source whose stream flows.
extension SiteBench {
    /// A source with `--children sourceSlots`, or with default options.
    static func testing(sourceSlots: UInt32 = 0) -> SiteBench {
        let bench = SiteBench(
            configure: { $0.mirrorPorts = [7401, 7402] },
            source: {
                ($0.childLimit, $0.forwards) = (sourceSlots, true)
                $0.features = .trial
            })
        bench.report(from: 0)
        return bench
    }

    /// One member with default options in each of `offices`.
    @discardableResult
    func join(offices: ClosedRange<UInt32>) -> [Int] {
        offices.map { office in join(office: office, Self.withDefaults) }
    }

    /// A member with default options at a public address.
    @discardableResult
    func joinHome() -> Int {
        let address = PeerAddress(
            v4: 0xC633_6400 + UInt32(coordinator.tree.members.indices.count), port: 5004)
        return join(office: 0) {
            Self.withDefaults(&$0)
            $0.addresses = [address]
        }
    }

    private static func withDefaults(_ join: inout JoinMessage) {
        join.childLimit = 0
        join.features = .trial
    }

    /// `member` reports the results of trials.
    func report(
        from member: Int, passed: [Int] = [], proven: [Int] = [], failed: [Int] = [], padding: Bool? = nil
    ) {
        var report = ReportMessage()
        if member != 0 { report.stripeReports = [StripeReport()] }
        if let parent = parent(member) { report.stripeReports[0].parent = id(parent) }
        report.delivery.kilobits = member == 0 || parent(member) != nil ? 1000 : 0
        report.trials.passed = passed.map(id)
        report.trials.proven = proven.map(id)
        report.trials.failed = failed.map(id)
        report.trials.hasCarriedPadding = padding
        send(.report(report), from: member)
        pass(5)
    }

    func children(of member: Int) -> [Int] { coordinator.tree.children(of: member) }

    /// The last `forward` that `parent` was sent about `child`.
    func forward(of child: Int, to parent: Int) -> ForwardMessage? {
        sent.reversed().lazy.compactMap { [childID = id(child)] output in
            guard output.connection == parent, case .forward(let message) = output.message else { return nil }
            return message.child == childID ? message : nil
        }.first
    }

    /// The assignments that `member` was sent after its first.
    func regrafts(of member: Int) -> [AssignMessage] {
        sent.compactMap { output in
            guard output.connection == member, case .regraft(let message) = output.message else { return nil }
            return message
        }
    }
}
