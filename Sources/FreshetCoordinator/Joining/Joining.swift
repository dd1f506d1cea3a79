import FreshetCore
import FreshetWire

/// A `join` with the connection that it came on.
struct JoinRequest {
    var message: JoinMessage
    var connection: UInt32
    /// The remote address of the connection.
    var observed: PeerAddress
}

/// Joining and coming back: admits members and sources, and gives them their first parents.
struct Joining {
    var takeover = SourceTakeover()
    var start = GroupStart()
    var rebuild = TreeRebuild()

    mutating func receive(
        _ request: JoinRequest, _ surveys: CoordinateSurveys, _ departures: inout Departures,
        in tree: inout TreeModel
    ) {
        guard tree.members.index(ofConnection: request.connection) == nil else {
            tree.tally.ignoredCount += 1
            return
        }
        var request = request
        // Neighbours know a member's number, so a join without the proof is a new member's.
        if request.message.resuming != .none, !tree.tokenIssuer.isResuming(request.message) {
            request.message.resuming = .none
            request.message.stripeReports = []
        }
        let join = request.message
        if let reason = Self.refusal(of: join, in: tree) {
            return Signalling.refuse(request.connection, because: reason, in: &tree)
        }
        if takeover.holds(request, in: &tree) { return }
        // A member that comes back without parents has left the tree, whether or not its `leave` has arrived.
        if join.stripeReports.isEmpty, join.role != .source, let old = tree.members.index(of: join.resuming) {
            departures.evict(old, in: &tree)
        }
        let formerAddress = tree.members.index(of: join.resuming).map { tree.members[$0].endpoint.address }
        let member = Self.register(request, surveys, in: &tree)
        let awaitsNextRun = tree.run.hasEnded && join.role != .source
        if awaitsNextRun { tree.members.addToWaiting(member) }
        Signalling.welcome(member, in: &tree)
        Signalling.ping(member, in: &tree)
        if awaitsNextRun { return }
        if join.role == .source {
            installSource(member, join, &departures, in: &tree)
        } else if join.resuming != .none, join.stripeReports.count == tree.forest.stripeCount {
            if rebuild.restore(member, join.stripeReports, in: &tree) { start.noteRunningTree() }
        } else {
            start.add(member, in: &tree)
        }
        rebuild.restoreChildren(of: member, in: &tree)
        if let formerAddress, formerAddress != tree.members[member].endpoint.address {
            AddressUpdates.announce(member, in: &tree)
        }
    }

    private static func refusal(of join: JoinMessage, in tree: borrowing TreeModel) -> String? {
        let configuration = tree.configuration
        if join.stream != configuration.stream { return "there is no stream '\(join.stream)' here" }
        if !configuration.token.isEmpty, join.token != configuration.token { return "the token is wrong" }
        if join.role == .source, !configuration.sourceToken.isEmpty,
            join.sourceToken != configuration.sourceToken
        {
            return "the source's token is wrong: the coordinator prints a URL for the source, with source=…"
        }
        if let problem = join.multicast.problem { return problem }
        let isOfThisRun = join.epoch == tree.run.epoch && join.epoch != 0
        if tree.run.hasEnded, isOfThisRun || join.role != .source && !configuration.awaitsNextStream {
            return "the stream is over"
        }
        if tree.members.count >= configuration.memberLimit, tree.members.index(of: join.resuming) == nil {
            return "\(configuration.memberLimit) members are in already"
        }
        return nil
    }

    /// Makes a record, or updates that of a member that comes back.
    private static func register(
        _ request: JoinRequest, _ surveys: CoordinateSurveys, in tree: inout TreeModel
    ) -> Int {
        let join = request.message
        let old = tree.members.index(of: join.resuming)
        let member: Int
        if let old, tree.members[old].role == join.role {
            member = old
            // The member may notice a broken connection before the coordinator does.
            Signalling.disconnect(member, because: "you are here by another connection", in: &tree)
            tree.members[member].ping.cancel()
            tree.members[member].disconnectedAt = nil
        } else {
            let id =
                old == nil && join.resuming != .none
                ? join.resuming : tree.members.unusedID(random: &tree.random)
            let endpoint = MemberEndpoint(address: request.observed, reach: join.reach)
            member = tree.add(MemberRecord(id: id, role: join.role, endpoint: endpoint, joined: tree.now))
        }
        let nonce = tree.configuration.mirrorPorts.isEmpty ? nil : tree.random.next()
        tree.members[member].endpoint.note(
            join, observed: request.observed, reflectorNonce: nonce, now: tree.now)
        surveys.locate(member, join, in: &tree)
        tree.members[member].hasResumed = join.resuming != .none
        if join.isSwitching { tree.members[member].hasSwitched = true }
        tree.members[member].trial.testsUplink = join.features.contains(.trial)
        SiteNaming.note(join, of: member, in: &tree)
        if tree.members[member].slots.limit == 0 { ChildLimits.assign(to: member, join, in: &tree) }
        tree.reindex(member)
        tree.members.connect(member, by: request.connection)
        return member
    }

    private mutating func installSource(
        _ source: Int, _ join: JoinMessage, _ departures: inout Departures, in tree: inout TreeModel
    ) {
        let former = exchange(&tree.members.source, with: source)
        if former != source { tree.sourceGrowth = SourceGrowth() }
        if tree.run.isOver(before: join.epoch) { departures.dissolve(&tree) }
        tree.run.note(join, now: tree.now)
        tree.setRoot(source)
        if join.resuming != .none { TreeRebuild.extend(in: &tree) }
        Signalling.broadcastState(in: &tree)
        if let former, former != source { departures.evict(former, in: &tree) }
        // Members of an earlier coordinator need not wait for their parents, since their source is gone.
        if former == nil, join.resuming == .none, tree.members.count > tree.members.waiting.count + 1 {
            rebuild.finish(in: &tree)
        }
        start.advance(in: &tree)
    }
}
