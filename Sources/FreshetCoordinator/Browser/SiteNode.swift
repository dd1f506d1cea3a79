package import FreshetCore
package import FreshetWire

/// All that a gateway decides about the pages of one site: their links, their renditions, and which of them get a copy.
///
/// It covers all channels, because they share the site's uplink. The driver moves the messages and the chunks, and calls
/// ``advance(to:)`` after each input and at least for each chunk.
package final class SiteNode {
    /// A number that the node has given.
    package typealias PageID = BrowserDirector.PageID

    /// What the driver must do.
    package enum Output: Equatable, Sendable {
        case send(PeerMessage, to: PageID)
        case pad(PageID, byteCount: Int)
        /// Look at ``grant(of:)`` for the pages that had none, and at ``replayGrant(of:)``.
        case wake
    }

    private static let updateInterval = Nanoseconds.milliseconds(100)
    private static let reviewInterval = Nanoseconds.milliseconds(500)
    /// Pages report every 2 s, and up to a second later from a hidden tab.
    private static let silenceTime = Nanoseconds.milliseconds(3200)
    /// A page whose link has not opened so long after its answer may have a copy meanwhile.
    private static let slowLinkTime = Nanoseconds.milliseconds(800)
    /// In a larger site, copies would hold up the signalling of many. In this one, the time before the answer counts too.
    private static let smallSiteSize = 10
    /// After so long the link will probably not open, and the site plans for that copy.
    private static let failingLinkTime = Nanoseconds.seconds(3)
    /// A page that has had the stream for so long has no excuse for starving its children.
    private static let supplyTime = Nanoseconds.seconds(3)
    private static let firstRetryWait = Nanoseconds.seconds(5)
    private static let retryWait = Nanoseconds.seconds(30)

    private var roster: SiteRoster
    private var budget = SiteBudget()
    private var channels: [Int: RenditionRates] = [:]
    /// The pages that may need a copy. All others have a parent that delivers, or take no chunks.
    private var candidates: Set<PageID> = []
    private var output: [Output] = []
    private var lastID = 0
    private var updatedAt = Instant.zero
    private var hasChanged = false
    private var reviewDeadline = Instant.zero

    /// A site without pages. Links are numbered from `firstLink`, which must be far from that of an earlier process.
    package init(firstLink: Int) { roster = SiteRoster(firstLink: firstLink) }

    /// How the uplink copes.
    package var uplinkState: UplinkState { budget.state }

    /// Sets what the operator allows on the uplink.
    package func setLimit(bitsPerSecond: Int?) {
        budget.limit.rate = bitsPerSecond.map { min($0, 1 << 40) / 8 }
    }

    /// Adds a page of `channel` that has sent `share`. It meets others only if it `mayShare`.
    package func add(
        _ share: PeerRequest.Share, channel: Int, address: PeerAddress, mayShare: Bool, at now: Instant
    ) -> PageID {
        lastID += 1
        let page = SitePage(
            channel: channel, address: address, mayShare: mayShare, share: share, heardAt: now)
        roster.add(page, as: lastID, at: now)
        if share.followsBudget, budget.state != .open {
            output.append(.send(.uplink(budget.state), to: lastID))
        }
        return lastID
    }

    /// Page `id` has disconnected.
    package func remove(_ id: PageID, at now: Instant) {
        roster.remove(id, at: now)
        budget.table.remove(id)
        noteReplay(nil, of: id, at: now)
        reconsider(id)
    }

    /// Page `id` watches `selection` of a channel that has `offers`. Returns the rendition that it is to get.
    package func select(_ selection: PageSelection, offers: [RenditionOffer], for id: PageID, at now: Instant)
        -> Rendition
    {
        guard let page = roster.pages[id] else { return .source }
        let former = exchange(&channels[page.channel, default: RenditionRates()].offers, with: offers)
        channels[page.channel]?.note(selection)
        if !former.elementsEqual(offers, by: { $0.rendition == $1.rendition }) { assignRenditions(at: now) }
        var selection = selection
        // A new run has no rate at first.
        if selection.current == page.selection.current {
            selection.rate = selection.rate ?? page.selection.rate
        }
        if selection != page.selection {
            roster.pages[id]?.selection = selection
            assignRendition(to: id)
            roster.place(id, at: now)
            reconsider(id)
        }
        return roster.pages[id]?.rendition ?? .source
    }

    /// Page `id` has sent `play`, `park` or `resume`.
    package func note(_ request: FeedRequest, of id: PageID) {
        roster.pages[id]?.request = request
        reconsider(id)
    }

    /// Handles `request` of page `id`. Returns false for a signal that it may not send.
    @discardableResult
    package func handle(_ request: PeerRequest, from id: PageID, at now: Instant) -> Bool {
        guard let address = roster.pages[id]?.address else { return false }
        noteHeard(id, at: now)
        switch request {
        case .share(let share):
            roster.pages[id]?.share.mode = share.mode
            roster.place(id, at: now)
            reconsider(id)
        case .signal(let signal, let link):
            let kind: BrowserDirector.Signal =
                if case .candidate = signal { .candidate } else { .description }
            guard signal.isSafe(from: address), let other = roster.director.route(kind, on: link, from: id)
            else { return false }
            if kind == .description { roster.director.noteProgress(of: link, at: now) }
            output.append(.send(.signal(signal, link: link), to: other))
        case .opened(let link): roster.director.noteOpen(link, by: id)
        case .failed(let failure, let link): noteFailure(failure, of: link, by: id, at: now)
        case .starved(let link): noteStarvation(of: id, on: link, at: now)
        case .received(let total): budget.noteReceived(total, by: id, at: now)
        case .report:
            roster.director.noteReport(of: id, at: now)
            if roster.director.membership(of: id) == nil { roster.place(id, at: now) }
        }
        return true
    }

    /// A chunk or padding of `byteCount` bytes, which the gateway has had since `dueAt`, brings page `id` to `total`.
    package func noteSent(_ byteCount: Int, total: Int, dueAt: Instant, to id: PageID, at now: Instant) {
        guard roster.pages[id]?.share.followsBudget == true else { return }
        budget.table.noteSent(byteCount, total: total, dueAt: dueAt, to: id, at: now)
    }

    /// Which chunks page `id` may be sent; `nil` for none.
    package func grant(of id: PageID) -> FeedGrant? {
        guard roster.pages[id]?.share.followsBudget == true else { return .unlimited }
        let request = roster.pages[id]?.request
        if request == .parked { return nil }
        return budget.grant(of: id, isContinuing: request == .continuation, at: updatedAt)
    }

    /// Page `id` has this `demand` for a replay; `nil` for none. A refusal lasts until then.
    package func noteReplay(_ demand: ReplayDemand?, of id: PageID, at now: Instant) {
        let followsBudget = roster.pages[id]?.share.followsBudget == true
        if budget.replays.note(followsBudget ? demand : nil, of: id, at: now) { hasChanged = true }
    }

    /// Whether page `id` may have the replay that it has asked for.
    package func replayGrant(of id: PageID) -> ReplayGrant {
        guard roster.pages[id]?.share.followsBudget == true else { return .granted(byteLimit: .max) }
        return budget.replays.grant(of: id, budget.table.meter(of: id), at: updatedAt)
    }

    /// Where page `id` gets the stream, with its parent and its depth.
    package func position(of id: PageID) -> (state: PageState, parent: PageID?, depth: Int) {
        if budget.replays.isGranted(id) { return (.replay, nil, 0) }
        if roster.pages[id]?.retryDeadline != nil, budget.table.feeds[id] == nil { return (.waiting, nil, 0) }
        if let obstacle = roster.pages[id]?.obstacle { return (obstacle, nil, 0) }
        switch roster.director.position(of: id) {
        case .child(let parent, let depth): return (.peer, parent, depth)
        case .connecting: return (.connecting, nil, 0)
        case .unreachable: return (.unreachable, nil, 0)
        case .gateway, nil: return (roster.awaitsParent(id) ? .connecting : .gateway, nil, 0)
        }
    }

    /// The parent on `link`, if that is open and page `id` is its child.
    package func parent(on link: Int, of id: PageID) -> PageID? { roster.director.parent(on: link, of: id) }

    /// The renditions that page `id` could have from other pages.
    package func sharedRenditions(for id: PageID) -> [Rendition] {
        guard let page = roster.pages[id], page.obstacle == nil,
            roster.director.position(of: id) != .unreachable
        else { return [] }
        let offered = channels[page.channel]?.offers.map(\.rendition) ?? []
        return offered.filter { roster.director.hasPages(in: page.group(on: $0)) }
    }

    /// Does what is due, and returns what follows from that and from the calls before.
    package func advance(to now: Instant) -> [Output] {
        takeInstructions()
        // An update reads every candidate, so a large site has fewer updates.
        let pause = Nanoseconds.microseconds(50) * Int64(candidates.count / 16 * 16)
        if now - updatedAt >= (hasChanged ? pause : max(pause, Self.updateInterval)) {
            roster.advance(to: now)
            if now >= reviewDeadline { review(at: now) }
            takeInstructions()
            updateBudget(at: now)
            takeInstructions()
        }
        return exchange(&output, with: [])
    }

    private func reconsider(_ id: PageID) {
        candidates.insert(id)
        hasChanged = true
    }

    private func takeInstructions() {
        for (id, instruction) in roster.director.takeOutput() {
            output.append(.send(.instruction(instruction), to: id))
            reconsider(id)
        }
    }

    private func assignRendition(to id: PageID) {
        guard let page = roster.pages[id], let rates = channels[page.channel] else { return }
        let step = page.share.followsBudget ? budget.step.count : 0
        roster.pages[id]?.rendition = rates.rendition(for: page.selection.wanted, atStep: step)
    }

    private func assignRenditions(at now: Instant) {
        for id in Array(roster.pages.keys) { assignRendition(to: id) }
        roster.regroup(at: now)
    }

    private func noteHeard(_ id: PageID, at now: Instant) {
        roster.pages[id]?.heardAt = now
        guard let page = roster.pages[id], page.isSilent || page.isAbsent else { return }
        roster.pages[id]?.isSilent = false
        roster.pages[id]?.isAbsent = false
        roster.director.setSilent(id, false)
        roster.place(id, at: now)
        reconsider(id)
    }

    private func noteFailure(_ failure: BrowserDirector.Failure, of link: Int, by id: PageID, at now: Instant)
    {
        roster.dropClaim(link, by: id, at: now)
        let parent = roster.director.parent(on: link, of: id)
        if let culprit = roster.director.noteFailure(failure, of: link, by: id, at: now), culprit == parent {
            // Its successor takes over the copy.
            budget.table.feeds[culprit] = nil
        }
    }

    /// A parent is at fault only if it has the stream, or alone has lost the gateway.
    private func noteStarvation(of id: PageID, on link: Int, at now: Instant) {
        guard let parent = roster.director.parent(on: link, of: id) else { return }
        let start = starvationStart(of: id, at: now) ?? now
        roster.pages[id]?.starvation = (start, now)
        guard now - start >= Self.supplyTime / 2 else { return }
        let meter = budget.table.meter(of: parent)
        let isAtFault: Bool
        if let uplink = roster.director.uplink(of: parent) {
            isAtFault =
                uplink.isOpen && now - uplink.changedAt > Self.supplyTime * 2
                && starvationStart(of: parent, at: now) == nil
        } else if let since = budget.table.healthySince(parent, at: now) {
            isAtFault = now - since > Self.supplyTime && !meter.hasQueue
        } else {
            // After an outage, TCP may retransmit to the child well before it does to the parent.
            isAtFault =
                min(now - start, meter.silence(at: now)) > Self.supplyTime
                && roster.pages[parent]?.isSilent == true
        }
        if isAtFault { noteFailure(.late, of: link, by: id, at: now) }
    }

    private func starvationStart(of id: PageID, at now: Instant) -> Instant? {
        roster.pages[id]?.starvation.flatMap { now - $0.last < Self.supplyTime ? $0.start : nil }
    }

    /// Finds the silent pages, and lets those that wait try peers again.
    private func review(at now: Instant) {
        reviewDeadline = now + Self.reviewInterval
        let silent = roster.pages.filter { now - $1.heardAt > Self.silenceTime }.sorted { $0.key < $1.key }
        for (id, page) in silent where !page.isSilent {
            roster.pages[id]?.isSilent = true
            roster.director.setSilent(id, true)
            // A hidden tab may run its timers only once a minute, but it answers a message with its report.
            if page.share.followsBudget { output.append(.send(.uplink(budget.state), to: id)) }
        }
        for (id, _) in silent { roster.director.suspendIfAwaited(id, at: now) }
        // One page at a time, because the signalling crosses the full uplink.
        let retries = candidates.compactMap { id in
            roster.pages[id]?.retryDeadline.map { (time: $0, page: id) }
        }
        guard let retry = retries.min(by: <), retry.time <= now else { return }
        roster.pages[retry.page]?.retryDeadline = now + Self.retryWait
        roster.director.endSuspension(of: retry.page, at: now)
    }

    private func updateBudget(at now: Instant) {
        updatedAt = now
        hasChanged = false
        let demands = candidates.compactMap { demand(of: $0, at: now) }
        let former = (step: budget.step.count, state: budget.state)
        let actions = budget.update(demands, at: now)
        let unfed = demands.filter { $0.isLasting && budget.table.feeds[$0.page] == nil }
        let waiting = Set(unfed.filter { $0.reason == .noParent }.map(\.page))
        for id in candidates {
            let deadline = roster.pages[id]?.retryDeadline ?? now + Self.firstRetryWait
            roster.pages[id]?.retryDeadline = budget.state == .full && waiting.contains(id) ? deadline : nil
        }
        candidates = Set(demands.map(\.page))
        output += actions.padding.map { .pad($0, byteCount: $1) }
        if actions.hasNewGrants || !budget.replays.isEmpty { output.append(.wake) }
        if let root = actions.slowRoot, roster.director.replaceRoot(root, at: now) {
            budget.table.feeds[root] = nil
        }
        if budget.step.count != former.step { assignRenditions(at: now) }
        if budget.state != former.state {
            output += roster.pages.filter(\.value.share.followsBudget).keys.sorted().map {
                .send(.uplink(budget.state), to: $0)
            }
        }
    }

    private func demand(of id: PageID, at now: Instant) -> FeedDemand? {
        guard let page = roster.pages[id], page.share.followsBudget, page.selection.transcoding != nil,
            let rates = channels[page.channel], !roster.awaitsParent(id)
        else { return nil }
        let feed = budget.table.feeds[id]
        if feed == nil ? page.isSilent : now - page.heardAt > SiteRoster.absenceTime { return nil }
        var reason: FeedDemand.Reason = page.request == .start ? .start : .gap
        switch roster.director.position(of: id) {
        case .child: if page.request == .parked { return nil }
        case .connecting:
            let link = roster.director.uplink(of: id)
            let answeredAt = link?.fromParent.hasDescription == true ? link?.changedAt : nil
            let wait = now - ((roster.pages.count > Self.smallSiteSize ? answeredAt : link?.createdAt) ?? now)
            if wait > Self.slowLinkTime || feed?.demand.reason.isBrief == false { reason = .slowLink }
            if now - (answeredAt ?? now) > Self.failingLinkTime || roster.director.hasFailedAttempt(id) {
                reason = .failingLink
            }
        case .gateway, .unreachable, nil: reason = .noParent
        }
        return FeedDemand(
            page: id, reason: reason, viewerCount: roster.director.viewerCount(below: id),
            rates: rates.rates(of: page.selection), measuredRate: page.selection.rate)
    }
}
