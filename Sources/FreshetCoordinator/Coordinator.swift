public import FreshetCore
public import FreshetWire

/// Directs the relay tree of one stream: assigns parents, and repairs the tree by what members report. It carries no
/// media. Members go on without it, and tell a restarted one what it must know.
///
/// The driver numbers the control connections. It passes in their messages and their ends, calls ``advance(to:)`` at
/// ``nextDeadline``, and sends what ``nextMessage()`` gives. This type only hands each event to its parts.
public struct Coordinator: ~Copyable {
    /// What a coordinator counts, for statistics and tests.
    public struct Tally: Equatable, Sendable {
        /// Messages that were unexpected or invalid.
        public var ignoredCount = 0
        /// Joins refused.
        public var refusedCount = 0
        /// `starving` messages passed over because an ancestor was being moved.
        public var flaggedCount = 0
        /// Members given a new parent by the coordinator.
        public var regraftCount = 0
        /// Members that moved by themselves.
        public var movedCount = 0
        /// Parents suspended after complaints of two children.
        public var suspensionCount = 0
        /// Members removed because they failed.
        public var failedCount = 0
        /// Moves for optimisation.
        public var promotionCount = 0
        /// Swaps among those.
        public var exchangeCount = 0
        /// Members that replaced a relay.
        public var successionCount = 0
        /// Messages sent.
        public var sentCount = 0
    }

    var tree: TreeModel
    private var joining = Joining()
    private var surveys = CoordinateSurveys()
    private var childLimits = ChildLimits()
    private var failover = Failover()
    private var congestion = CongestionReview()
    private var slotExchange = SlotExchange()
    private var starvation = StarvationReview()
    private var optimiser = Optimiser()

    /// A coordinator without members. With the same `key` after a restart, old admission tokens stay valid.
    public init(configuration: CoordinatorConfiguration, key: SipKey, random: PRNG) {
        tree = TreeModel(configuration: configuration, key: key, random: random)
    }

    // MARK: Events

    /// Takes a message that came on `connection`, whose remote address is `observed`.
    public mutating func receive(
        _ message: ControlMessage, from connection: UInt32, observed: PeerAddress, now: Instant
    ) {
        setTime(now)
        if case .join(let join) = message {
            let request = JoinRequest(message: join, connection: connection, observed: observed)
            return joining.receive(request, surveys, &failover.departures, in: &tree)
        }
        guard let member = tree.members.index(ofConnection: connection) else {
            if !joining.takeover.keeps(message, from: connection) { tree.tally.ignoredCount += 1 }
            return
        }
        switch message {
        case .probe(let probe): Signalling.send(.probeReply(probe), to: member, in: &tree)
        case .probeReply(let probe):
            if !tree.members[member].ping.noteReply(serial: probe.serial, now: now) {
                tree.tally.ignoredCount += 1
            } else if member == tree.source {
                joining.takeover.refuse(in: &tree)
            }
        case .report(let report): note(report, from: member)
        case .starving(let starving): failover.note(starving, from: member, in: &tree)
        case .moved(let moved): failover.note(moved, from: member, in: &tree)
        case .outside(let outside): AddressUpdates.note(outside, from: member, in: &tree)
        case .leave: failover.departures.noteLeave(of: member, in: &tree)
        case .streamState(let state) where member == tree.source: note(state)
        default: tree.tally.ignoredCount += 1
        }
    }

    /// `connection` has closed.
    public mutating func disconnected(_ connection: UInt32, now: Instant) {
        setTime(now)
        joining.takeover.disconnected(connection)
        guard let member = tree.members.index(ofConnection: connection) else { return }
        failover.departures.noteDisconnection(of: member, in: &tree)
    }

    /// Does what is due.
    public mutating func advance(to now: Instant) {
        setTime(now)
        if tree.tokenIssuer.beginsKeyPeriod(at: now) { Signalling.broadcastState(in: &tree) }
        if let source = joining.takeover.takeDue(in: &tree) {
            joining.receive(source.request, surveys, &failover.departures, in: &tree)
            if let state = source.state,
                tree.members.index(ofConnection: source.request.connection) == tree.source
            {
                note(state)
            }
        }
        joining.start.advance(in: &tree)
        failover.advance(in: &tree)
        joining.rebuild.advance(in: &tree)
        Placement.retryOrphans(in: &tree)
        slotExchange.advance(in: &tree)
        SiteEntries.advance(&optimiser.swaps, in: &tree)
        congestion.advance(&optimiser.swaps, in: &tree)
        optimiser.advance(in: &tree)
    }

    /// When ``advance(to:)`` is to be called; `nil` when nothing is pending.
    public var nextDeadline: Instant? {
        var deadline = earliest(tree.tokenIssuer.nextKeyPeriod(after: tree.now), joining.takeover.deadline)
        deadline = earliest(deadline, earliest(GroupStart.deadline(in: tree), failover.deadline(in: tree)))
        deadline = earliest(deadline, earliest(tree.rebuildDeadline, tree.orphans.deadline))
        deadline = earliest(deadline, tree.sites.reviewDeadline)
        return earliest(deadline, earliest(congestion.deadline, optimiser.deadline(in: tree)))
    }

    /// The next message to send; `nil` when there is none.
    public mutating func nextMessage() -> CoordinatorOutput? { tree.outbox.next() }

    /// Tells all members of the stream's renditions, if those have changed.
    mutating func offer(_ renditions: [RenditionOffer], now: Instant) {
        guard renditions != tree.run.renditions else { return }
        tree.run.renditions = renditions
        tree.now = max(tree.now, now)
        Signalling.broadcastState(in: &tree)
    }

    /// An identity for a connection that takes no slot in the tree: the one that `join` proves, or a new one.
    mutating func credential(for join: JoinMessage) -> MemberCredential {
        let id = isResuming(join) ? join.resuming : tree.members.unusedID(random: &tree.random)
        return MemberCredential(member: id, key: tree.tokenIssuer.key(of: id))
    }

    private mutating func setTime(_ now: Instant) {
        if tree.tokenIssuer.start == nil {
            tree.tokenIssuer.start = now
            optimiser.start(at: now)
        }
        tree.now = now
    }

    private mutating func note(_ state: StreamStateMessage) {
        if state.epoch != 0, tree.run.isOver(before: state.epoch) { failover.departures.dissolve(&tree) }
        if tree.run.note(state, now: tree.now) || state.absence != nil {
            Signalling.broadcastState(absence: state.absence, in: &tree)
        }
    }

    private mutating func note(_ report: ReportMessage, from member: Int) {
        if member == tree.source { tree.run.note(sequence: report.highestSequence) }
        surveys.note(report.coordinate, of: member, in: &tree)
        Monitoring.note(report.delivery, of: member, in: &tree)
        TrialResults.note(report.trials, from: member, in: &tree)
        if let hasCarried = report.trials.hasCarriedPadding {
            slotExchange.note(hasCarriedPadding: hasCarried, from: member, in: &tree)
        }
        congestion.note(report, from: member, &optimiser.swaps, in: &tree)
        ChildLimits.noteMeasuredUplink(report.uplinkKilobits, of: member, in: &tree)
        CoordinateSurveys.surveyIfDue(member, in: &tree)
        if member == tree.source {
            childLimits.noteRate(report.delivery.kilobits, in: &tree)
            starvation.review(member, in: &tree)
        } else if let inTime = Monitoring.noteStripes(report.stripeReports, of: member, in: &tree) {
            if inTime < tree.configuration.receiveThresholdPerMille {
                failover.noteBadReport(report, from: member, in: &tree)
            } else {
                failover.noteGoodReport(from: member, in: &tree)
                StarvationReview.noteGoodReport(from: member, in: &tree)
                optimiser.noteGoodReport(from: member, in: &tree)
            }
            Failover.moveSlowChildren(report.slowChildren, of: member, in: &tree)
            SiteMembership.note(report, from: member, in: &tree)
            SiteEntries.notePath(of: member, in: &tree)
            SiteExports.review(member, in: &tree)
            BridgePlacement.review(member, &optimiser.swaps, in: &tree)
            WarmBackups.improve(for: member, in: &tree)
            ColdBackupOffers.refresh(for: member, in: &tree)
        }
        tree.reindex(member)
        if report.delivery.kilobits == 0 { Monitoring.sendProgress(to: member, in: &tree) }
    }

    // MARK: The stream

    /// The parameters.
    public var configuration: CoordinatorConfiguration { tree.configuration }
    /// What has happened so far.
    public var tally: Tally { tree.tally }
    /// The stream's SSRC; 0 while there is no source.
    public var epoch: UInt32 { tree.run.epoch }
    /// The stream's rate as the source reports it, in kilobits a second.
    public var streamKilobits: UInt32 { tree.run.kilobits }
    /// How far the stream has come.
    public var highestSequence: Int64 { tree.run.highestSequence }
    /// The source has said that the stream is over.
    public var hasEnded: Bool { tree.run.hasEnded }
    /// The groups that carry the stream too.
    package var multicast: MulticastOffer { tree.run.multicast }
    /// The stream's renditions, as members are told.
    package var renditions: [RenditionOffer] { tree.run.renditions }
    /// Where and when the stream began, if its source has said so.
    package var beginning: RunBeginning? { tree.run.beginning }

    /// True while a source sends, or is expected back.
    var hasLiveSource: Bool { tree.source != nil && epoch != 0 && !hasEnded }

    /// True when the source is away, or has sent and last reported that it does not.
    var isSilent: Bool {
        guard let source = tree.source, tree.members[source].connection != nil else { return true }
        return streamKilobits > 0 && tree.members[source].reception.kilobits == 0
    }

    // MARK: Members

    /// How many members there are, the source included.
    public var memberCount: Int { tree.members.count }
    /// Every member, in the order of their numbers.
    public var members: [MemberID] { tree.members.ids }

    /// True when there is no member, or only a disconnected source.
    public var isDeserted: Bool {
        memberCount == 0
            || memberCount == 1 && tree.source.map { tree.members[$0].disconnectedAt != nil } ?? false
    }

    /// The children of the source.
    public var primaries: [MemberID] {
        guard let source = tree.source else { return [] }
        return Set(tree.stripes.flatMap { tree.forest.children(source, $0) }).map { tree.members[$0].id }
            .sorted()
    }

    /// The sites that its members are in.
    package var sites: [SiteSummary] { SiteSummary.all(in: tree) }

    func isCongested(_ site: SiteID, now: Instant) -> Bool {
        tree.sites.index(of: site).map { now < tree.sites[$0].congestionDeadline } ?? false
    }

    /// The record of `member`; `nil` when it is not in the tree.
    package func record(of member: MemberID) -> MemberRecord? {
        tree.members.index(of: member).map { tree.members[$0] }
    }

    func member(on connection: UInt32) -> MemberID? {
        tree.members.index(ofConnection: connection).map { tree.members[$0].id }
    }

    /// The parent of `member` on `stripe` as the coordinator knows it.
    public func parent(of member: MemberID, stripe: Int) -> MemberID? {
        tree.stripes.contains(stripe) ? tree.parentID(of: member, stripe) : nil
    }

    /// The depth of `member` on `stripe`; `nil` when it has no path to the source.
    public func depth(of member: MemberID, stripe: Int) -> Int? {
        guard let index = tree.members.index(of: member), tree.forest.isAttached(index, stripe) else {
            return nil
        }
        return tree.depth(index, stripe)
    }

    /// True when `join` proves that it comes from a former member.
    package func isResuming(_ join: JoinMessage) -> Bool { tree.tokenIssuer.isResuming(join) }

    /// True when `member` gets nothing of a stream that the source is sending.
    package func isStarved(_ member: MemberID) -> Bool {
        tree.members.index(of: member).map { Monitoring.isStarved($0, in: tree) } ?? false
    }

    /// Why `member` gets nothing; `nil` if it is not starved.
    package func starvationCause(of member: MemberID) -> StarvationCause? {
        guard let index = tree.members.index(of: member), Monitoring.isStarved(index, in: tree) else {
            return nil
        }
        return StarvationReview.cause(of: index, in: tree)
    }

    /// True when `member` says that its path carries less than the stream.
    package func isCongested(_ member: MemberID) -> Bool {
        tree.members.index(of: member).map { tree.members[$0].health.isCongested } ?? false
    }

    /// True when `member` has lately lost packets, or is a source that has found its stream damaged.
    package func isDamaged(_ member: MemberID) -> Bool {
        tree.members.index(of: member).map { Monitoring.isDamaged($0, in: tree) } ?? false
    }

    /// True when the damage of `member` comes from no parent, present or former.
    package func isFirstDamaged(_ member: MemberID) -> Bool {
        tree.members.index(of: member).map { Monitoring.isFirstDamaged($0, in: tree) } ?? false
    }
}
