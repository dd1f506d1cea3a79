package import FreshetCore
internal import FreshetWire

/// One viewer, from its start to its end: runs a node, a cache and a feed as ``ReceiverState`` decides, and gives their
/// packets out as one stream.
///
/// Packets go straight from the node to the output, unless they must be merged with fetched ones.
package struct Receiver: ~Copyable {
    /// How often the state is reviewed while packets come. Without them it is a third as often, and only in a tree.
    private static let reviewInterval = Nanoseconds.milliseconds(100)
    /// How soon a timeout is looked at again while datagrams wait to be read.
    private static let backlogDelay = Nanoseconds.milliseconds(5)

    /// How it gets its stream.
    package private(set) var state: ReceiverState
    /// `nil` with `transport=tcp`, and while the fallback is being opened.
    private var node: (any NodeRunner)?
    /// The node is out of its tree, and has given all.
    private var hasLeft = false
    /// A node that is still to be opened.
    private var pending: NodeRequest?
    /// The stream of the last node, and what has admitted the receiver to each stream.
    private var openedStream: Int?
    private var credentials: [Int: MemberCredential] = [:]
    private var renditions = RenditionOutput()
    /// `nil` for a stream without a tree, whose node numbers and counts by itself.
    private var ledger: DeliveryLedger?
    private var peers: PeerCacheAccess
    private var outage = OutageDetector()
    /// Why the receiver ends, once it has left its tree.
    private var failure: StageError?
    private var reviewDeadline = Instant.zero
    /// When the state must be reviewed even if nothing comes.
    private var wakeDeadline: Instant?
    /// The node's packets on their way to the feed, or packets that nobody takes.
    private var batch = PacketBatch(capacity: 256)
    private let configuration: ReceiverConfiguration
    private let host: any ReceiverHost
    private let inPlace = InPlace()

    /// A receiver that has opened nothing.
    package init(_ configuration: ReceiverConfiguration, host: any ReceiverHost, now: Instant) {
        self.configuration = configuration
        self.host = host
        state = ReceiverState(configuration, now: now)
        peers = PeerCacheAccess(configuration, host: host)
        wakeDeadline = now
    }

    /// Opens what the receiver begins with.
    package mutating func start(context: inout StageContext) throws(StageError) {
        try begin(firstEpoch: 0, context: &context)
        try peers.start(context: &context)
    }

    /// When ``run(into:context:)`` is due if nothing comes.
    package var nextDeadline: Instant? {
        earliest(earliest(node?.nextDeadline, wakeDeadline), peers.feed?.deadline ?? peers.member?.deadline)
    }

    private var isTree: Bool { configuration.streams[state.stream].isTree }

    /// Takes the stream that the state names.
    private mutating func begin(firstEpoch: UInt32, context: inout StageContext) throws(StageError) {
        var request = NodeRequest(stream: state.stream, rendition: state.rendition, firstEpoch: firstEpoch)
        if let openedStream, let credential = peers.credential { credentials[openedStream] = credential }
        (request.credential, request.isSwitch) = (credentials[state.stream], openedStream == state.stream)
        let groupCount = context.counters[.receivedByGroup] + context.counters[.receivedByIsland]
        request.trustsGroups = request.isSwitch && groupCount > 0
        renditions.begin(continuing: request.isSwitch ? firstEpoch : nil)
        peers.stopInquiring()
        (openedStream, peers.rendition) = (state.stream, state.rendition)
        (node, ledger, peers.credential, hasLeft, outage) = (nil, nil, nil, false, OutageDetector())
        if isTree || peers.feed != nil, configuration.takesPackets {
            let fetch = configuration.fetch
            if fetch.from != nil { context.gaps?.timing = .past }
            ledger = DeliveryLedger(
                firstEpoch: firstEpoch, latency: fetch.latency, wantsPast: fetch.from == .earliest)
        }
        if !state.isNodeOut { pending = request }
        try openNode(context: &context)
    }

    private mutating func openNode(context: inout StageContext) throws(StageError) {
        guard let request = pending else { return }
        node = try host.openNode(request, context: &context)
        if node != nil { pending = nil }
    }

    // MARK: Packets

    /// Does all there is to do now. Packets go to `output` as far as it has space.
    package mutating func run(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
    {
        do throws(StageError) {
            // What has come must be read before a timeout is judged.
            if let due = wakeDeadline, due <= context.now { context.isReadable = true }
            let hasNews = try runNode(isLeaving: state.isNodeOut, into: &output, context: &context)
            if peers.feed != nil { try runFeed(into: &output, context: &context) }
            if hasNews || context.now >= min(reviewDeadline, peers.member?.deadline ?? reviewDeadline) {
                try review(context: &context)
            }
        } catch {
            // A member leaves its tree before it fails.
            guard node != nil, isTree else { throw error }
            failure = failure ?? error
            context.finishSource()
        }
    }

    /// The stream has ended, or the user asks to stop. True when all has been given, and no peer needs the receiver.
    package mutating func finish(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError) -> Bool
    {
        wakeDeadline = nil
        if failure != nil { peers.closeFeed() }
        if context.isStopping { peers.feed?.stop(now: context.now) }
        do { _ = try runNode(isLeaving: true, into: &output, context: &context) } catch {
            throw failure ?? error
        }
        try runFeed(into: &output, context: &context)
        if peers.feed == nil { peers.member?.serve(context: &context) }
        guard hasLeft || node == nil, peers.feed?.isFinished != false else { return false }
        if let failure { throw failure }
        peers.closeFeed()
        if let tree = node?.withNode({ $0.status.tree }) { ledger?.note(tree.run, now: context.now) }
        if ledger?.latest?.hasEnded == true { peers.member?.state.live = nil }
        ledger?.closeAll(isStopped: context.isStopping, context: &context)
        ledger = nil
        return peers.member?.finish(context: &context) ?? true
    }

    /// Runs the node, and passes its packets to the cache and to the feed or the output. True when it has news.
    @inline(__always)
    private mutating func runNode(
        isLeaving: Bool, into output: inout PacketBatch, context: inout StageContext
    )
        throws(StageError) -> Bool
    {
        // A receiver that has failed to get the past must not give out the present while it leaves.
        guard peers.feed == nil, configuration.gives, failure == nil || configuration.fetch.from == nil else {
            return try mergeNode(isLeaving: isLeaving, context: &context)
        }
        let former = output.count
        let hasNews = try Receiver.turn(
            node, isLeaving: isLeaving, &hasLeft, into: &output, context: &context)
        if let member = peers.member { for index in former..<output.count { member.store(output[index]) } }
        ledger?.admit(&output, from: former, context: &context)
        guard renditions.isActive else { return hasNews }
        renditions.take(&output, from: former, now: context.now)
        return hasNews || renditions.cut != nil
    }

    @inline(never)
    private mutating func mergeNode(isLeaving: Bool, context: inout StageContext) throws(StageError) -> Bool {
        var hasNews = true
        do {
            hasNews = try Receiver.turn(node, isLeaving: isLeaving, &hasLeft, into: &batch, context: &context)
        } catch {
            // The past does not need the tree. If the coordinator refuses altogether, the directory says so too.
            guard configuration.fetch.from != nil else { throw error }
            node = nil
            state.abandonNode()
        }
        if peers.feed == nil { ledger?.admit(&batch, from: 0, context: &context) }
        while let packet = batch.popFirst() {
            if let feed = peers.feed {
                feed.takeLive(packet, now: context.now)
            } else {
                peers.member?.store(packet)
            }
        }
        return hasNews
    }

    @inline(__always)
    private static func turn(
        _ node: (any NodeRunner)?, isLeaving: Bool, _ hasLeft: inout Bool, into output: inout PacketBatch,
        context: inout StageContext
    ) throws(StageError) -> Bool {
        guard let node else {
            (context.isReadable, context.isControlReadable) = (false, false)
            return false
        }
        guard isLeaving, !hasLeft else { return try node.run(into: &output, context: &context) }
        hasLeft = try node.finish(into: &output, context: &context)
        return hasLeft
    }

    private mutating func runFeed(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {
        guard let feed = peers.feed else { return }
        if context.now >= feed.deadline {
            try peers.read(stream: state.stream, into: &ledger, context: &context)
        }
        feed.isTreeActive = state.phase == .receiving || state.phase == .rejoining
        guard configuration.gives else {
            try feed.run(into: &batch, context: &context)
            ledger?.admit(&batch, from: 0, context: &context)
            return batch.removeAll()
        }
        let former = output.count
        try feed.run(into: &output, context: &context)
        ledger?.admit(&output, from: former, context: &context)
    }

    // MARK: Decisions

    @inline(never)
    private mutating func review(context: inout StageContext) throws(StageError) {
        let (now, phase) = (context.now, state.phase)
        try openNode(context: &context)
        try peers.read(stream: state.stream, into: &ledger, context: &context)
        if let due = state.timeoutDeadline, due <= now, !context.isReadable, !isTree {
            node?.withNode { $0.endProbation(context: &context) }
        }
        var facts = observe(context: &context)
        while let action = state.next(facts, now: now) {
            try perform(action, context: &context)
            facts = observe(context: &context)
        }
        try inquire(facts, context: &context)
        closeRuns(context: &context)
        peers.member?.run(context: &context)
        let timeout = state.timeoutDeadline.map { max($0, now + Receiver.backlogDelay) }
        let isWatched = isTree || pending != nil
        reviewDeadline = min(now + Receiver.reviewInterval, timeout ?? .distantFuture)
        wakeDeadline = earliest(isWatched ? now + Receiver.reviewInterval * 3 : nil, timeout)
        if state.phase != phase { (reviewDeadline, wakeDeadline) = (now, now) }
    }

    private mutating func observe(context: inout StageContext) -> ReceiverState.Facts {
        var facts = ReceiverState.Facts()
        let status = node?.withNode { $0.status } ?? NodeStatus()
        facts.lastProgress = status.lastProgress
        if let feed = peers.feed {
            facts.feed =
                feed.isFinished ? .finished : feed.isPastOnly ? .pastOnly : feed.isLive ? .live : .draining
            if let fetched = feed.lastProgress {
                facts.lastProgress = max(fetched, status.lastProgress ?? fetched)
            }
        }
        facts.isDrained = !context.isReadable
        (facts.hasNodeEnded, facts.hasLeft) = (status.hasEnded, hasLeft)
        (facts.hasTripped, facts.isCongested) = (status.hasTripped, status.isCongested)
        facts.renditions.overloadKilobits = status.overloadKilobits
        if let tree = status.tree { observe(tree, into: &facts, context: &context) }
        facts.hasStreamEnded = ledger?.latest?.hasEnded ?? (peers.hasStreamEnded || facts.isTreeEnding)
        return facts
    }

    private mutating func observe(
        _ tree: TreeStatus, into facts: inout ReceiverState.Facts, context: inout StageContext
    ) {
        let now = context.now
        if let credential = tree.credential, credential != peers.credential {
            peers.credential = credential
            ledger?.noteAdmission(now: now)
        } else if peers.credential == nil, let credential = peers.member?.directory.credential {
            // The directory was first, and the token may expire before the tree's connection opens.
            peers.credential = credential
            node?.withNode { $0.tree?.prove(credential) }
        }
        // A holder that only probes the tree still follows another, which must not follow it in turn.
        let isFollower = state.isNodeOut || state.phase == .probing
        peers.member?.member = isFollower ? .none : peers.credential?.member ?? .none
        ledger?.note(tree.run, now: now)
        if tree.run.hasEnded, let last = tree.run.newest {
            peers.feed?.end(tree.run.epoch, at: last, now: now)
        }
        (facts.isTreeDelivering, facts.isTreeEnding) = (tree.highest != nil, tree.run.hasEnded)
        (facts.renditions.offers, facts.renditions.probe) = (tree.renditions, tree.probe)
        facts.sharesUplink = tree.sharesUplink
        facts.renditions.probesInSite = tree.probesInSite
        // A relay without an output has nothing to cut.
        facts.isCut =
            renditions.cut.map { tree.isWhole || now - $0.time >= configuration.fetch.latency / 2 }
            ?? !configuration.gives
        if state.stream == 0, tree.renditions?.isEmpty == false {
            renditions.isActive = configuration.quality == .auto
            context.counters[.rendition] = state.rendition.height ?? -1
        } else if tree.renditions != nil, tree.highest != nil, !tree.run.hasEnded, state.rendition == .source
        {
            context.counters[.rendition] = 0
        }
        guard !state.isNodeOut, let cause = outage.review(tree, now: now) else { return }
        facts.outage = cause
        facts.holders = peers.holders(
            of: tree.run.epoch, after: outage.position, cause: cause, context: &context)
    }

    /// Asks the directory how the stream stands while the tree does not report that.
    private mutating func inquire(_ facts: ReceiverState.Facts, context: inout StageContext)
        throws(StageError)
    {
        if state.isNodeOut, !facts.hasStreamEnded, let notice = peers.member?.directory.notice {
            context.report(.notice(notice))
        }
        if state.needsDirectory(facts) {
            return try peers.inquire(
                about: ledger?.latest?.epoch ?? 0, stream: state.stream, context: &context)
        }
        if state.phase == .receiving, !configuration.fetch.mergesTree, peers.feed?.isCaughtUp == true {
            peers.closeFeed()
        }
        peers.stopInquiring()
    }

    /// Counts what is missing of the runs that no path will bring more of.
    private mutating func closeRuns(context: inout StageContext) {
        ledger?.advance(context: &context)
        let feed = peers.feed
        if case .following = state.phase { feed?.endTree() }
        switch state.phase {
        case .rejoining, .following, .probing:
            if let run = ledger?.latest, run.hasEnded, peers.member?.state.live == run.epoch {
                peers.member?.state.live = nil
            }
            ledger?.closeEnded(context: &context) { feed?.isAwaiting($0) == true }
        default: break
        }
    }

    private mutating func perform(_ action: ReceiverState.Action, context: inout StageContext)
        throws(StageError)
    {
        let now = context.now
        switch action {
        case .pause(let duration):
            let advice = "(--fallback names a stream with a lower bit rate)"
            reportCongestion("pausing for \(duration.count / 1_000_000_000) s \(advice)", context: &context)
        case .fallBack:
            reportCongestion("changing to the fallback stream", context: &context)
            context.counters.add(.switchesDown)
            context.counters[.rendition] = 0
        case .endTrial:
            context.report(.notice("the first stream does not come; returning to the fallback stream"))
            context.counters.add(.switchesDown)
        case .cancelCut: renditions.cancelCut()
        case .tryFirstStream:
            context.report(.notice("leaving the fallback stream to try the first one again"))
            context.counters.add(.switchesUp)
        case .change(let change):
            context.report(.notice(change.notice(from: state.rendition)))
            context.counters.add(change.target < state.rendition ? .switchesDown : .switchesUp)
        case .probe(let kilobits):
            node?.withNode { $0.tree?.padding?.startProbe(kilobits: kilobits, now: now) }
        case .cancelProbe: node?.withNode { $0.tree?.padding?.cancelProbe() }
        case .cutAtKeyframe:
            node?.withNode { $0.tree?.padding?.cancelProbe() }
            renditions.cutAtKeyframe()
        case .open:
            ledger?.closeAll(isStopped: true, context: &context)
            try begin(
                firstEpoch: ledger?.nextEpoch ?? node?.withNode { $0.status.nextEpoch } ?? 0,
                context: &context)
        case .follow(let cause):
            context.report(.notice("\(cause.rawValue): following a peer's cache over TCP"))
            try peers.openFeed(stream: state.stream, now: now)
            guard let epoch = node?.withNode({ $0.status.tree?.run.epoch }) else { return }
            peers.feed?.follow(
                epoch, from: ledger?.resumption(of: epoch) ?? .back(now - outage.since), now: now)
        case .rejoin(let reason):
            let run = reason == .nextStream ? nil : ledger?.latest ?? node?.withNode { $0.status.tree?.run }
            var rejoin = Rejoin(reason, epoch: run?.hasEnded == false ? run?.epoch ?? 0 : 0)
            if reason == .probe, rejoin.epoch != 0, case .at(let next)? = ledger?.resumption(of: rejoin.epoch)
            {
                rejoin.firstMissing = next
            }
            node?.withNode { $0.rejoin(rejoin, context: &context) }
            (hasLeft, outage) = (false, OutageDetector())
        case .returnToTree: context.report(.notice("the tree delivers again: leaving the peer's cache"))
        case .forward: node?.withNode { $0.startForwarding(context: &context) }
        case .end(let ending): try end(ending, context: &context)
        }
    }

    private func reportCongestion(_ consequence: String, context: inout StageContext) {
        context.report(.notice("too slow: \(node?.withNode { $0.congestion.summary } ?? ""); \(consequence)"))
    }

    private func end(_ ending: ReceiverState.Ending, context: inout StageContext) throws(StageError) {
        switch ending {
        case .complete:
            if isTree, configuration.takesPackets, !state.hasReceived {
                context.report(.notice("the stream has ended, and none of it has arrived"))
            }
        case .duringPause: context.report(.notice("the stream has ended during the pause"))
        case .noStream(let duration):
            let advice = peers.feed?.isTreeActive == false ? nil : node?.timeoutAdvice
            throw .failure(
                "no stream came within \(duration.count / 1_000_000) ms; \(advice ?? "does a peer serve it with --serve?")"
            )
        case .noRendition(let offered):
            let names = offered.map(\.description).joined(separator: ", ")
            throw .failure("the stream has no rendition \(state.rendition); --quality takes auto, \(names)")
        case .silence(let duration) where configuration.failsOnSilence:
            throw .failure("the stream broke off: nothing has come for \(duration.count / 1_000_000) ms")
        case .silence(let duration):
            context.report(.notice("nothing has come for \(duration.count / 1_000_000) ms: this is the end"))
            node?.withNode { $0.end(context: &context) }
            peers.feed?.stop(now: context.now)
        }
        context.finishSource()
    }
}
