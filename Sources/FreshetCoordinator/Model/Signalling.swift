import FreshetCore
import FreshetWire

/// Writes the coordinator's messages from its model.
enum Signalling {
    static func send(_ message: ControlMessage, to member: Int, in tree: inout TreeModel) {
        guard let connection = tree.members[member].connection else { return }
        tree.tally.sentCount += 1
        tree.outbox.send(message, on: connection)
    }

    /// Closes the control connection of `member`. It may join again.
    static func disconnect(_ member: Int, because reason: String, in tree: inout TreeModel) {
        guard let connection = tree.members.disconnect(member) else { return }
        tree.outbox.close(connection, because: reason, isFinal: false)
    }

    static func refuse(_ connection: UInt32, because reason: String, in tree: inout TreeModel) {
        tree.tally.refusedCount += 1
        if tree.run.hasEnded {
            tree.outbox.send(
                .streamState(tree.run.progress(keyPeriod: tree.keyPeriod, now: tree.now)), on: connection)
        }
        tree.outbox.close(connection, because: reason, isFinal: true)
    }

    /// Sends a ping, which replaces a pending one.
    static func ping(_ member: Int, in tree: inout TreeModel) {
        guard tree.members[member].connection != nil else { return tree.members[member].ping.forgetPending() }
        let serial = tree.tokenIssuer.nextSerial()
        tree.members[member].ping.noteSent(serial: serial, now: tree.now)
        send(.probe(ProbeMessage(serial: serial)), to: member, in: &tree)
    }

    // MARK: The stream

    static func welcome(_ member: Int, in tree: inout TreeModel) {
        let (configuration, state) = (tree.configuration, state(for: member, in: tree))
        var message = WelcomeMessage()
        message.member = tree.members[member].id
        message.admissionKey = tree.tokenIssuer.key(of: message.member)
        message.features.insert(.hybrid)
        (message.epoch, message.keyPeriod, message.highestSequence) = (
            state.epoch, state.keyPeriod, state.highestSequence
        )
        (message.multicast, message.origin, message.renditions) = (
            state.multicast, state.origin, state.renditions
        )
        (message.stripeCount, message.hasFECStripe) = (configuration.stripeCount, configuration.hasParity)
        message.slotLimit = UInt32(tree.members[member].slots.limit)
        let affordable = Int64(tree.members.count) * 1_000 / Int64(configuration.reportsPerSecond)
        message.reportMilliseconds = UInt32(max(configuration.reportInterval.count / 1_000_000, affordable))
        message.reflectorPorts = configuration.mirrorPorts
        message.reflectorNonce = tree.members[member].endpoint.reflectorNonce ?? 0
        send(.welcome(message), to: member, in: &tree)
    }

    static func sendState(
        to member: Int, starved: [StarvedMembers]? = nil, absence: InputAbsence? = nil,
        in tree: inout TreeModel
    ) {
        var message = state(for: member, in: tree)
        (message.starved, message.absence) = (starved, absence)
        send(.streamState(message), to: member, in: &tree)
    }

    /// The source gets it too: it needs the key period to accept new admission tokens.
    static func broadcastState(absence: InputAbsence? = nil, in tree: inout TreeModel) {
        for member in tree.members.indices where !tree.members[member].isRemoved {
            sendState(to: member, absence: absence, in: &tree)
        }
    }

    private static func state(for member: Int, in tree: borrowing TreeModel) -> StreamStateMessage {
        var state = tree.run.state(
            isWaiting: tree.members[member].isWaiting, keyPeriod: tree.keyPeriod, now: tree.now)
        if !state.renditions.isEmpty {
            tree.members[member].renditions.adjust(
                &state.renditions, above: Rendition.split(tree: tree.configuration.stream).rendition)
        }
        return state
    }

    // MARK: Parents

    /// Tells `member` its parents and warm backups on `stripes`, and tells those of it.
    static func assign(_ member: Int, _ stripes: StripeSet, isFirst: Bool = false, in tree: inout TreeModel) {
        var message = siteState(for: member, in: tree)
        message.stripes = stripes.subtracting(tree.members[member].moves.unannounced)
        if message.stripes.isEmpty { return }
        tree.members[member].trial.reportedCause = nil
        message.cause = StarvationReview.causeOfExport(to: member, in: tree)
        var parents: [Int] = []
        for stripe in tree.stripes where message.stripes.has(stripe) {
            let position = tree.forest[member, stripe]
            for parent in [Int(position.parent), Int(position.backup0), Int(position.backup1)]
            where parent >= 0 && !parents.contains(parent) {
                parents.append(parent)
            }
        }
        for parent in parents {
            // Only the newest admission token for a parent is used, so it covers all stripes.
            let link = forward(to: member, by: parent, in: tree)
            message.offers.append(
                offer(parent, to: member, stripes: link.stripes, backupStripes: link.backupStripes, in: &tree)
            )
            // A backup is told only for hole punching and pacing.
            let hasNAT =
                tree.members[parent].endpoint.reach == .mapped || tree.members[member].endpoint.reach != .open
            if !link.stripes.isEmpty || hasNAT || link.isPaced { send(.forward(link), to: parent, in: &tree) }
        }
        send(isFirst ? .assign(message) : .regraft(message), to: member, in: &tree)
    }

    /// Sends an assignment that changes no parent.
    static func sendSiteState(to member: Int, in tree: inout TreeModel) {
        send(.regraft(siteState(for: member, in: tree)), to: member, in: &tree)
    }

    /// Tells `member` why it has no parent, or why its parent has failed it.
    static func explain(_ cause: StarvationCause, to member: Int, in tree: inout TreeModel) {
        var message = siteState(for: member, in: tree)
        message.cause = cause
        send(.regraft(message), to: member, in: &tree)
    }

    /// Asks `member` to test its uplink at `kilobits` a second.
    static func requestPadding(_ kilobits: UInt32, of member: Int, in tree: inout TreeModel) {
        var message = siteState(for: member, in: tree)
        message.paddingKilobits = kilobits
        send(.regraft(message), to: member, in: &tree)
    }

    private static func siteState(for member: Int, in tree: borrowing TreeModel) -> AssignMessage {
        var message = AssignMessage()
        guard let site = tree.site(of: member) else { return message }
        message.sharesUplink = true
        message.avoidsGroup = !tree.sites[site].usesGroup
        return message
    }

    /// Tells `parent` what it still owes `child`. It may give the child's other slots away.
    static func release(_ child: Int, from parent: Int, in tree: inout TreeModel) {
        send(.forward(forward(to: child, by: parent, in: tree)), to: parent, in: &tree)
    }

    /// `child` has failed or gets nothing. Its parent would go on sending `stripe` across an uplink for seconds.
    static func stop(_ stripe: Int, to child: Int, from parent: Int, in tree: inout TreeModel) {
        var message = forward(to: child, by: parent, in: tree)
        message.stoppedStripes = StripeSet(stripe)
        send(.forward(message), to: parent, in: &tree)
    }

    /// `parent` is to stop all stripes to `child`, and to tell it so.
    static func drop(_ child: Int, from parent: Int, in tree: inout TreeModel) {
        var message = forward(to: child, by: parent, in: tree)
        message.stoppedStripes = StripeSet(first: tree.forest.stripeCount)
        message.isDropped = true
        send(.forward(message), to: parent, in: &tree)
    }

    /// The addresses of `parent`, with a new admission token for `member`.
    static func offer(
        _ parent: Int, to member: Int, stripes: StripeSet, backupStripes: StripeSet, in tree: inout TreeModel
    ) -> ParentOffer {
        let id = tree.members[parent].id
        let admissionToken = AdmissionToken(
            epoch: tree.run.epoch, parent: id, child: tree.members[member].id, stripes: stripes,
            backupStripes: backupStripes, keyPeriod: tree.keyPeriod, serial: tree.tokenIssuer.nextSerial(),
            seenAt: tree.members[member].endpoint.admissionAddress(now: tree.now),
            isPortKnown: tree.members[member].endpoint.isPortKnown, key: tree.tokenIssuer.key(of: id))
        var offer = ParentOffer(
            member: id, address: tree.members[parent].endpoint.address,
            inside: tree.members.alternateAddress(of: parent, for: member), admissionToken: admissionToken)
        offer.isInSite = tree.members.shareSite(parent, member)
        // Without its NAT's port, the public address would not tell it from its neighbours.
        if offer.isInSite, tree.members[parent].endpoint.reach == .closed, let address = offer.inside.take() {
            offer.address = address
        }
        return offer
    }

    private static func forward(to child: Int, by parent: Int, in tree: borrowing TreeModel) -> ForwardMessage
    {
        var (primary, backup) = (StripeSet(), StripeSet())
        let isRemoved = tree.members[child].isRemoved
        for stripe in tree.stripes where !isRemoved {
            if tree.forest.parent(child, stripe) == parent { primary.insert(StripeSet(stripe)) }
            if tree.forest[child, stripe].hasBackup(parent) { backup.insert(StripeSet(stripe)) }
        }
        var message = ForwardMessage(
            child: tree.members[child].id, address: tree.members[child].endpoint.address,
            inside: tree.members.alternateAddress(of: child, for: parent), stripes: primary,
            backupStripes: backup, isGone: isRemoved)
        message.isPaced = !primary.union(backup).isEmpty && needsPacing(from: parent, to: child, in: tree)
        message.hasWaited = tree.members[child].trial.hasWaited && !tree.members[child].health.wasWell
        message.trialWitnesses = TrialResults.witnesses(for: child, at: parent, in: tree)
        return message
    }

    /// True if the link crosses the uplink of a site, of a network in which more members are likely, or of a member or a
    /// network that has needed a lower rendition.
    private static func needsPacing(from parent: Int, to child: Int, in tree: borrowing TreeModel) -> Bool {
        // A member that is treated as a single viewer is still behind the same uplink.
        if tree.members[parent].site.id == tree.members[child].site.id { return false }
        if tree.members[child].hasSwitched { return true }
        if tree.site(of: child) != nil || SiteExports.isLimited(parent, in: tree) { return true }
        let isAdded = parent == tree.source && tree.members[parent].slots.adjustedLimit > 0
        if isAdded, !tree.members[child].trial.stripes.isEmpty { return true }
        if tree.members[child].site.separation?.cause == .unreachable { return true }
        guard let id = tree.members[child].site.id else { return false }
        return tree.sites.withScaledCopy.contains(id) || !id.isPublic && !tree.sites.ofSource.contains(id)
    }
}
