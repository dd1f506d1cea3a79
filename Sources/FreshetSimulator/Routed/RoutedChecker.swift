import FreshetCore
import FreshetOverlay
import FreshetWire

/// Finds the first invariant that one viewer of a ``RoutedRun`` has broken.
struct RoutedChecker {
    private typealias Problem = (Invariant, String)

    /// NACKs and retransmissions are lost too, so of so many dropped packets one may stay lost.
    private static let residualDivisor = 50
    /// So much loss, in parts per million, must have shown that nothing leads back to the source.
    private static let steadyLoss = 20_000
    /// A viewer waits a second longer for the beginning, and NACKs, fallback and the source's budget take up to half of
    /// that. After a slower start, part of the beginning may come too late, which must be counted as lost.
    private static let slowStartLimit = Nanoseconds.milliseconds(500)

    private let plan: RoutedPlan
    private let network: RoutedNetwork
    private let viewer: RoutedViewer
    private let host: Int
    private let lan: RoutedPlan.LAN

    init(_ plan: RoutedPlan, _ network: RoutedNetwork, _ viewer: RoutedViewer, host: Int) {
        self.plan = plan
        self.network = network
        self.viewer = viewer
        self.host = host
        lan = plan.lans[plan.lan(of: host)]
    }

    var problem: (Invariant, String)? {
        if let fault = viewer.fault { return fault }
        guard plan.mediaByteCount <= lan.downMTU else { return oversizeProblem }
        guard let output = viewer.output else { return (.healing, "it has put out nothing") }
        guard viewer.isDone else { return (.ending, "it still runs after the end of the stream") }
        let first = wasWaiting ? 0 : output.first
        guard output.count + viewer.lostCount == plan.packetCount - first else {
            return (
                .count,
                "lost is \(viewer.lostCount), and \(plan.packetCount - first - output.count) are missing"
            )
        }
        return repairProblem(first: output.first) ?? noticeProblem ?? routerStateProblem
    }

    private var wasWaiting: Bool { plan.viewers[host - 1].joinsAt < RoutedPlan.sourceStartsAt }

    private func count(_ words: String) -> Int { viewer.notices.count { $0.text.contains(words) } }

    private var oversizeProblem: Problem? {
        let fitting = PacketSizeAdvice.count(
            fitting: lan.downMTU, insteadOf: plan.rtpByteCount, isIPv4: plan.isIPv4)
        guard count("MTU") != 1 || count("--ts-packets \(fitting)") != 1 else { return nil }
        return (.healing, "the stream exceeds its MTU, and it does not name the --ts-packets that would fit")
    }

    private func repairProblem(first: Int64) -> Problem? {
        guard lan.returnPath != .neither else {
            let isReady = lan.slowStart <= SenderOpening.routerDelay - .milliseconds(10) && plan.isFile
            return isReady && wasWaiting && first > 2
                ? (.whole, "the file began before the routers were ready") : nil
        }
        let isKept = lan.slowStart <= Self.slowStartLimit
        if wasWaiting, isKept, first > 0 {
            return (.whole, "it was waiting, and begins with packet \(first)")
        }
        let expired = isKept || !wasWaiting ? 0 : lan.slowStart.count / plan.interval.count
        let allowed = 1 + expired + Int64(network.droppedCounts[host] / Self.residualDivisor)
        guard viewer.lostCount - viewer.earlyLostCount > allowed else { return nil }
        return (
            .residual,
            "\(viewer.lostCount) of \(network.droppedCounts[host]) dropped packets are not repaired"
        )
    }

    private var noticeProblem: Problem? {
        let fecFits = !plan.hasFEC || plan.mediaByteCount + PacketSizeAdvice.fecByteCount <= lan.downMTU
        guard count("MTU") == (fecFits ? 0 : 1) else {
            return (.healing, "it names the MTU \(count("MTU")) times")
        }
        // FEC and neighbours may leave only the beginning lost.
        let isAlone = !plan.hasFEC && plan.viewers.count { $0.lan == plan.lan(of: host) } == 1
        let least = lan.returnPath == .neither && isAlone && lan.viewerLoss >= Self.steadyLoss ? 1 : 0
        let most = lan.returnPath == .neither ? 1 : 0
        guard !(least...most).contains(count("answers no NACK")) else { return nil }
        return (.healing, "it says \(count("answers no NACK")) times that no NACK is answered")
    }

    /// Where the source's repair suffices, a viewer beyond a router is no source of the group. One whose first NACK is
    /// dropped cannot know yet that it suffices.
    private var routerStateProblem: Problem? {
        let usesUnicast = plan.lan(of: host) > 0 && [.both, .unicast].contains(lan.returnPath)
        guard usesUnicast, viewer.lostCount == 0, network.hasFirstNackArrived[host] != false,
            network.firstRouted[host] != nil
        else { return nil }
        return (.paths, "it has sent multicast through the routers although its unicast reaches the source")
    }
}
