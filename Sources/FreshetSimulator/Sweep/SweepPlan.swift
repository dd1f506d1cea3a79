import FreshetCore
import FreshetOverlay
import FreshetStages

/// The features and faults that one seed has drawn. Host 0 is the source, host 1 a separate coordinator, host 2 a plain
/// player on the LAN without multicast, host 3 the source of a scaled rendition, and the rest are viewers.
struct SweepPlan {
    /// The options of one viewer.
    struct Viewer {
        var joinsAt: Instant
        /// Its LAN gets no multicast from the source.
        var isOnIsland: Bool
        /// Its `--children`; `nil` if it has none.
        var childCount: Int?
        var stays: Bool
        var isBridge: Bool
        var serves: Bool
        var fetch = FetchPlan()
        /// It has `--quality auto`.
        var adapts = false
        /// The index of its site among the branches.
        var branch: Int?
    }

    /// Something that goes wrong for a while.
    struct Fault {
        enum Kind: String, CaseIterable {
            /// A host's link carries nothing; no UDP; half the stream's rate.
            case cut, blockUDP = "block-udp", slow
            /// A holder's TCP port is filtered.
            case blockFeed = "block-feed"
            /// A process is suspended; killed; stopped by its user. The last two start again afterwards.
            case freeze, kill, stop
            /// The source has nothing to send.
            case pause
            /// The source's group does not reach the viewers.
            case cutMulticast = "cut-multicast"
        }

        let kind: Kind
        let host: Int32
        let span: Range<Instant>
        /// What a slow link carries, in bits a second.
        var rate = 170_000
    }

    static let source: Int32 = 0
    static let coordinator: Int32 = 1
    static let player: Int32 = 2
    static let scaler: Int32 = 3
    static let firstViewer: Int32 = 4
    static let firstBranchSegment: Int32 = 3
    /// The mean time between two packets.
    static let interval = Nanoseconds.milliseconds(10)
    /// How long a viewer's token lasts.
    static let tokenLifetime = Nanoseconds.seconds(5)
    /// From the last fault to the end of the stream: a pause of 40 s may have just begun.
    private static let recovery = Nanoseconds.seconds(55)

    let stripeCount: Int
    let latency: Nanoseconds
    /// Loss on each viewer's link, in parts per million.
    let loss: Int
    let hasGroup, hasIsland, isSigned, hasTokens, sourceServes: Bool
    /// The coordinator runs in the source's process.
    let hasOwnCoordinator: Bool
    private(set) var hasRenditions = false
    /// The tree has a FEC stripe.
    private(set) var hasFEC = false
    /// The campus, the island and the branches, which are the segments from 1 on.
    private(set) var sites: [SweepSite] = []
    let branches: SweepBranches?
    private(set) var video = SweepVideo()
    let sourceStartsAt: Instant
    private(set) var viewers: [Viewer] = []
    private(set) var faults: [Fault] = []
    /// When the last run of the source ends.
    private(set) var end = Instant.zero

    init(_ scenario: SweepScenario, random: inout PRNG) {
        var ofBranches = random.split(by: 2)
        let hasBranches = scenario.siteCount > 2 && ofBranches.chance(1, in: 4)
        branches = hasBranches ? SweepBranches(limit: scenario.siteCount - 2, random: &ofBranches) : nil
        // A limited source has only the branches and one stripe, and sends nothing beside the tree.
        let isWide = branches?.supply ?? .unlimited == .unlimited
        stripeCount = random.pick(isWide ? [1, 1, 2, 3] : [1])
        latency = .milliseconds([300, 800, 1500][Int(random.below(3))])
        loss = [0, 0, 2000, 10_000][Int(random.below(4))]
        (hasGroup, hasIsland) = (random.chance(1, in: 3) && isWide, random.chance(1, in: 3) && isWide)
        (isSigned, hasTokens) = (random.chance(1, in: 2), random.chance(1, in: 2))
        (sourceServes, hasOwnCoordinator) = (random.chance(2, in: 3) && isWide, random.chance(1, in: 3))
        sourceStartsAt = .zero + random.duration(upTo: .seconds(4))
        let count = max(1, scenario.viewerCount - Int(random.below(UInt64(scenario.viewerCount / 2 + 1))))
        for index in 0..<count where isWide {
            viewers.append(viewer(index, within: scenario.duration, &random))
        }
        addBranchViewers(within: scenario.duration, &ofBranches)
        let isCalm = hasBranches && ofBranches.chance(1, in: 3)
        // Few kinds in each run make rare pairs of them common.
        let kinds = Fault.Kind.allCases.filter { _ in random.chance(1, in: 2) && !isCalm }
        for _
            in 0..<(kinds.isEmpty
            ? 0 : min(scenario.faultCount, 1 + Int(random.below(UInt64(scenario.faultCount + 1)))))
        {
            add(kinds[Int(random.below(UInt64(kinds.count)))], within: scenario.duration, &random)
        }
        if random.chance(1, in: 3), isWide, !isCalm { addRenditions(within: scenario, &random) }
        hasFEC = stripeCount > 1 && random.chance(1, in: 3)
        addSites(&random)
        var ofVideo = random.split(by: 1)
        video = SweepVideo(hasWideLinks: sites.allSatisfy { $0.uplinkPercent == nil }, random: &ofVideo)
        let last = (faults.map(\.span.upperBound) + viewers.map(\.joinsAt)).reduce(sourceStartsAt, max)
        end = last + (faults.contains { $0.kind == .slow } ? SweepPlan.recovery : SweepPlan.recovery / 2)
        // A limited source finds its capacity, and the sites that can export, one trial after another.
        if !isWide { end = end + .seconds(40) }
        // The wait after steps up that have not lasted.
        if hasRenditions { end = end + .seconds(30) * Int64(faults.count { $0.kind == .slow } / 2) }
    }

    /// A site has at most one viewer that does not forward, since two of them alone would need two copies.
    private mutating func addSites(_ random: inout PRNG) {
        sites = ["campus", "island"].map { SweepSite(name: $0, random: &random) }
        for (site, isIsland) in zip(sites, [false, true]) where site.takesOneCopy {
            let leaves = viewers.indices.filter {
                viewers[$0].branch == nil && viewers[$0].isOnIsland == isIsland
                    && viewers[$0].childCount == 0
            }
            for index in leaves.dropFirst() { viewers[index].childCount = 1 }
        }
        sites += branches?.sites ?? []
    }

    /// They join as a crowd, or one by one.
    private mutating func addBranchViewers(within duration: Nanoseconds, _ random: inout PRNG) {
        let window = random.pick([.seconds(2), duration / 4, duration])
        for (site, forwards) in branches?.viewers ?? [] {
            var viewer = Viewer(
                joinsAt: .zero + random.duration(upTo: window), isOnIsland: false,
                childCount: forwards ? nil : 0,
                stays: random.chance(1, in: 2), isBridge: false, serves: false, branch: site)
            viewer.fetch.latency = latency
            viewers.append(viewer)
        }
    }

    /// Most viewers adapt, and a link changes its speed twice.
    private mutating func addRenditions(within scenario: SweepScenario, _ random: inout PRNG) {
        hasRenditions = true
        for index in viewers.indices { viewers[index].adapts = random.chance(3, in: 4) }
        if scenario.faultCount > 0 { add(.slow, within: scenario.duration, &random) }
        for index in faults.indices { faults[index].rate = 150_000 + 1000 * Int(random.below(100)) }
    }

    private func viewer(_ index: Int, within duration: Nanoseconds, _ random: inout PRNG) -> Viewer {
        let isOnIsland = random.chance(1, in: 2)
        // Every other viewer is in the tree and forwards, so that there are enough slots.
        let isFree = index % 2 == 1
        var viewer = Viewer(
            joinsAt: .zero + random.duration(upTo: random.chance(1, in: 2) ? .seconds(2) : duration),
            isOnIsland: isOnIsland,
            childCount: isFree && random.chance(1, in: 3) ? 0 : 2 + Int(random.below(3)),
            stays: random.chance(1, in: 2),
            isBridge: hasIsland && isOnIsland && random.chance(1, in: 2), serves: random.chance(1, in: 4))
        viewer.fetch.latency = latency
        viewer.fetch.transport = random.chance(1, in: 5) ? .udp : .auto
        guard sourceServes else { return viewer }
        if isFree, random.chance(1, in: 5) { viewer.fetch.transport = .tcp }
        if random.chance(1, in: 4) { viewer.fetch.healTimeout = .seconds(20) }
        if random.chance(1, in: 5) {
            viewer.fetch.from = random.chance(1, in: 2) ? .earliest : .back(.seconds(5))
        }
        return viewer
    }

    private mutating func add(_ kind: Fault.Kind, within window: Nanoseconds, _ random: inout PRNG) {
        let start = sourceStartsAt + .seconds(1) + random.duration(upTo: window)
        var lasting = random.duration(upTo: .seconds(random.chance(1, in: 2) ? 3 : 15)) + .milliseconds(100)
        var host = SweepPlan.firstViewer + Int32(random.below(UInt64(viewers.count)))
        let server = hasOwnCoordinator || random.chance(1, in: 2) ? SweepPlan.source : SweepPlan.coordinator
        switch kind {
        case .cut, .freeze: if random.chance(1, in: 3) { host = server }
        case .kill, .stop: if random.chance(2, in: 3) { host = server }
        case .blockUDP: if random.chance(1, in: 8) { host = SweepPlan.source }
        case .blockFeed, .pause, .cutMulticast: host = SweepPlan.source
        case .slow: lasting = .seconds(8) + random.duration(upTo: .seconds(17))
        }
        let span = start..<start + lasting
        // A link or a process has one fault at a time.
        guard !faults.contains(where: { $0.host == host && $0.span.overlaps(span) }) else { return }
        faults.append(Fault(kind: kind, host: host, span: span))
    }

    var hostCount: Int { viewers.count + Int(SweepPlan.firstViewer) }

    func segment(of host: Int32) -> Int32 {
        if host < SweepPlan.firstViewer { return host == SweepPlan.player ? 2 : 0 }
        let viewer = Int(host - SweepPlan.firstViewer)
        if let branch = viewers[viewer].branch { return SweepPlan.firstBranchSegment + Int32(branch) }
        return viewers[viewer].isOnIsland ? 2 : 1
    }

    /// The site of a viewer; `nil` for other hosts.
    func site(of host: Int32) -> SweepSite? {
        host < SweepPlan.firstViewer ? nil : sites[Int(segment(of: host)) - 1]
    }

    /// The `--children` of a source. Isolated viewers cannot forward to each other, so each needs a slot. So does each
    /// home, if all who forward are behind a symmetric NAT.
    var sourceChildCount: Int? {
        if case .children(let count)? = branches?.supply { return count }
        guard branches == nil else { return nil }
        let kinds = viewers.indices.map { site(of: SweepPlan.firstViewer + Int32($0))?.kind }
        let hasExporter = zip(viewers, kinds).contains { $0.childCount != 0 && $1 != .symmetricNAT }
        return 3 + kinds.count { $0 == .isolated || $0 == .homes && !hasExporter }
    }

    /// The coordinator has reflectors.
    var hasReflectors: Bool { branches != nil || sites.contains(where: \.hasNAT) }

    /// The bits a second of one copy, with its FEC.
    private var copyRate: Int {
        let rate =
            SweepPacket.byteCount(signed: isSigned) * 8
            * Int(Nanoseconds.seconds(1).count / SweepPlan.interval.count)
        return hasFEC ? rate + rate / stripeCount : rate
    }

    /// The host of the coordinator.
    var coordinatorHost: Int32 { hasOwnCoordinator ? SweepPlan.source : SweepPlan.coordinator }

    /// The fault that `host` has at `now`.
    func fault(of host: Int32, at now: Instant) -> Fault.Kind? {
        faults.first { $0.host == host && $0.span.contains(now) }?.kind
    }

    /// When a fault of `host` next begins or ends.
    func nextChange(of host: Int32, after now: Instant) -> Instant? {
        faults.lazy.filter { $0.host == host }.flatMap { [$0.span.lowerBound, $0.span.upperBound] }.filter {
            $0 > now
        }.min()
    }

    /// What `host` is called.
    static func name(of host: Int32) -> String {
        host >= firstViewer
            ? "viewer-\(host - firstViewer + 1)" : ["source", "coordinator", "player", "scaler"][Int(host)]
    }

    /// The network, with the faults that its links have.
    func network(named name: String) -> Scenario {
        var scenario = Scenario(name: name)
        // Viewers end, and holders stay for their peers.
        scenario.duration = end - .zero + .seconds(20)
        (scenario.latency, scenario.collapses, scenario.repair.mode) = (latency, false, .off)
        // FEC adds its own header to a whole packet.
        scenario.stream.carriedByteCount = SweepPacket.byteCountLimit + 64
        scenario.segments = ([nil] + sites).map { site in
            var segment = SegmentPlan(name: site?.name ?? "origin")
            (segment.up.delay, segment.down.delay) = (.milliseconds(4), .milliseconds(4))
            segment.hasMulticast = site == nil || site?.name == "campus"
            segment.up.rate = copyRate * (site?.uplinkPercent ?? 0) / 100
            segment.down.rate = segment.up.rate
            site?.upstream?.apply(to: &segment.up, copyRate: copyRate)
            return segment
        }
        if case .uplink(let line)? = branches?.supply {
            line.apply(to: &scenario.segments[0].up, copyRate: copyRate)
        }
        let segmentNames = (0..<Int32(hostCount)).map { scenario.segments[Int(segment(of: $0))].name }
        scenario.hosts = segmentNames.enumerated().map { index, segmentName in
            var host = HostPlan(name: SweepPlan.name(of: Int32(index)))
            (host.role, host.segments) = (index == 0 ? .source : .receiver, [segmentName])
            (host.up.delay, host.down.delay, host.down.rate) = (
                .milliseconds(1), .milliseconds(1), 100_000_000
            )
            if index >= SweepPlan.firstViewer { (host.up.loss, host.down.loss) = (loss, loss) }
            return host
        }
        scenario.faults = faults.compactMap { fault in
            let actions: [Fault.Kind: FaultPlan.Action] = [
                .cut: .cut, .blockUDP: .cut, .slow: .slow, .cutMulticast: .cutMulticast,
            ]
            guard let action = actions[fault.kind] else { return nil }
            var plan = FaultPlan(action)
            (plan.at, plan.lasting) = (
                fault.span.lowerBound - .zero, fault.span.upperBound - fault.span.lowerBound
            )
            plan.targets = [action == .cutMulticast ? "campus" : SweepPlan.name(of: fault.host)]
            if action == .slow { (plan.direction, plan.rate) = (.down, fault.rate) }
            return plan
        }
        return scenario
    }

    /// The plan for a person, a line for the stream, each viewer and each fault.
    var lines: [String] {
        func words(_ options: (Bool, String)...) -> String { options.filter(\.0).map { " " + $0.1 }.joined() }
        let stream =
            "source at \(Violation.seconds(sourceStartsAt)): \(stripeCount) stripes, "
            + "latency \(latency.count / 1_000_000) ms, loss \(loss) ppm;"
            + words(
                (hasGroup, "group"), (hasIsland, "island"), (isSigned, "sign"), (hasTokens, "tokens"),
                (sourceServes, "serve"), (hasRenditions, "renditions"), (hasFEC, "fec"),
                (hasOwnCoordinator, "own-coordinator")) + video.words + (branches?.words ?? "")
        let members = viewers.enumerated().map { index, viewer in
            "viewer-\(index + 1) at \(Violation.seconds(viewer.joinsAt)): "
                + (viewer.childCount.map { "\($0)" } ?? "default") + " children, transport "
                + viewer.fetch.transport.rawValue + ";" + (viewer.branch.map { " in branch-\($0 + 1)" } ?? "")
                + words(
                    (viewer.isOnIsland, "on-island"), (viewer.isBridge, "bridge"), (viewer.stays, "stay"),
                    (viewer.serves, "serve"), (viewer.adapts, "adapt"),
                    (viewer.fetch.healTimeout != nil, "heal"), (viewer.fetch.from == .earliest, "from-start"),
                    (viewer.fetch.from != nil && viewer.fetch.from != .earliest, "from-past"))
        }
        let events = faults.sorted { $0.span.lowerBound < $1.span.lowerBound }.map {
            "\($0.kind.rawValue) \(SweepPlan.name(of: $0.host)): \(Violation.seconds($0.span.lowerBound)) to "
                + Violation.seconds($0.span.upperBound)
        }
        return [stream] + sites.map(\.line) + members + events
    }
}

extension PRNG {
    /// A time from zero to `limit`, in whole microseconds.
    mutating func duration(upTo limit: Nanoseconds) -> Nanoseconds {
        .microseconds(Int64(below(UInt64(max(1, limit.count / 1000)))))
    }
}
