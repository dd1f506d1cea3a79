import FreshetWire
package import FreshetCore

/// Decides which pages of a channel forward to which, and who is at fault when a link fails.
///
/// Pages meet only within a group: those of one site that get the same chunks. A page without a parent needs a copy
/// from the gateway.
package struct BrowserDirector {
    /// The caller numbers pages in the order of their arrival.
    package typealias PageID = Int
    /// Names a link in the messages of its two ends.
    package typealias LinkID = Int

    /// The most children of a page.
    package static let childLimit = 4
    /// The most links between a root and a page. So one copy from the gateway serves 341 pages.
    package static let depthLimit = 4
    /// The most ICE candidates from each end of a link.
    package static let candidateLimit = 16
    /// How long a link may take to open.
    package static let connectTimeout = Nanoseconds.seconds(8)

    /// What a page is told.
    package enum Instruction: Equatable, Sendable {
        /// Make an offer to a parent.
        case connect(LinkID, depth: Int)
        /// Answer the offer of a child.
        case accept(LinkID)
        case close(LinkID)
    }

    /// What one end of a link sends the other.
    package enum Signal: Sendable { case description, candidate }

    /// What one end of a link complains of.
    package enum Failure: String, CaseIterable, Sendable {
        /// It did not open.
        case unreachable
        /// The parent is late or silent. The link stays open until the director closes it.
        case late
        /// A queue on the link has grown.
        case slow
        case closed
        /// A chunk had no valid signature, or came twice.
        case forged
    }

    /// Where a page gets the stream.
    package enum Position: Equatable, Sendable {
        /// From the gateway, as a root or without a slot.
        case gateway
        case connecting
        case child(of: PageID, depth: Int)
        /// From the gateway, because its links do not open.
        case unreachable
    }

    private struct Page {
        var group: String
        let offersToForward: Bool
        var conduct = PageConduct()
        var uplink: LinkID?
    }

    private var pages: [PageID: Page] = [:]
    private var forests: [String: SiteForest] = [:]
    /// Limits how often each group replaces a late parent. Many at once have a common cause, which new links add to.
    private var replacements: [String: RateLimit] = [:]
    private var links: PeerLinks
    private var output: [(page: PageID, instruction: Instruction)] = []

    /// A director without pages, which numbers links from `firstLink`.
    package init(firstLink: LinkID = 1) { links = PeerLinks(firstID: firstLink) }

    /// What to tell whom, since the last call.
    package mutating func takeOutput() -> [(page: PageID, instruction: Instruction)] {
        defer { output = [] }
        return output
    }

    /// Adds `page` to `group`, or moves it there. What it has done wrong is remembered until ``remove(_:at:)``.
    package mutating func join(_ page: PageID, group: String, forwards: Bool, at now: Instant) {
        leave(page, at: now)
        let conduct = pages[page]?.conduct ?? PageConduct()
        pages[page] = Page(group: group, offersToForward: forwards, conduct: conduct)
        place(page, at: now)
    }

    /// Takes `page` out of its group.
    package mutating func leave(_ page: PageID, at now: Instant) {
        guard let conduct = pages[page]?.conduct else { return }
        change(page, at: now) { $0.remove(page) }
        pages[page] = Page(group: "", offersToForward: false, conduct: conduct)
    }

    /// `page` has disconnected.
    package mutating func remove(_ page: PageID, at now: Instant) {
        leave(page, at: now)
        pages[page] = nil
    }

    /// `page` has reported. Only this ends a suspension, so a frozen page is not tried again.
    package mutating func noteReport(of page: PageID, at now: Instant) {
        if pages[page]?.conduct.expire(at: now) == true { place(page, at: now) }
    }

    /// Who gets a signal that `page` has sent on link `id`; `nil` when nobody may.
    package mutating func route(_ signal: Signal, on id: LinkID, from page: PageID) -> PageID? {
        links.route(signal, on: id, from: page)
    }

    /// The child `page` says that link `id` is open.
    package mutating func noteOpen(_ id: LinkID, by page: PageID) {
        guard let link = links[id], link.child == page, link.fromParent.hasDescription else { return }
        links[id]?.isOpen = true
        pages[link.parent]?.conduct.failedChildCount = 0
        for end in [link.parent, link.child] {
            pages[end]?.conduct.failedAttemptCount = 0
            pages[end]?.conduct.hasLinked = true
            updateReliability(of: end)
        }
    }

    /// A description has passed on link `id`.
    mutating func noteProgress(of id: LinkID, at now: Instant) { links[id]?.changedAt = now }

    /// The parent on link `id`, if that is open and `page` is its child.
    package func parent(on id: LinkID, of page: PageID) -> PageID? {
        links[id].flatMap { $0.isOpen && $0.child == page ? $0.parent : nil }
    }

    /// `page` complains of link `id`. Returns the page that is held to be at fault; `nil` when nothing changes.
    @discardableResult
    package mutating func noteFailure(_ failure: Failure, of id: LinkID, by page: PageID, at now: Instant)
        -> PageID?
    {
        guard let link = links[id], page == link.parent || page == link.child else { return nil }
        guard link.isOpen else { return failToOpen(link, at: now) }
        // The gateway needs no witness against a parent that it does not hear either.
        if pages[link.parent]?.conduct.isSilent == true { return blame(link.parent, for: link, at: now) }
        if failure == .late, let group = pages[page]?.group,
            !replacements[group, default: RateLimit(interval: .seconds(5), burst: 3)].take(at: now)
        {
            return nil
        }
        let isBelieved = pages[page]?.conduct.isBelieved(at: now) == true
        let culprit = (page == link.child) == isBelieved ? link.parent : link.child
        if failure == .forged, culprit == link.parent, isBelieved { pages[culprit]?.conduct.hasForged = true }
        return blame(culprit, for: link, at: now)
    }

    /// Gives up the links that have not opened in time.
    package mutating func advance(to now: Instant) {
        while let link = links.takeOverdue(at: now) {
            guard link.fromParent.hasDescription else {
                let silent = link.fromChild.hasDescription ? link.parent : link.child
                pages[silent]?.conduct.suspend(at: now)
                place(silent, at: now)
                continue
            }
            _ = failToOpen(link, at: now)
        }
    }

    /// Where `page` gets the stream; `nil` when it is in no group.
    package func position(of id: PageID) -> Position? {
        guard let page = pages[id], !page.group.isEmpty else { return nil }
        let uplink = uplink(of: id)
        if let uplink, uplink.isOpen { return .child(of: uplink.parent, depth: uplink.depth) }
        if page.conduct.failedAttemptCount > 0, !hasOpenLink(id) { return .unreachable }
        return uplink == nil ? .gateway : .connecting
    }

    /// True when `group` has pages that may meet.
    package func hasPages(in group: String) -> Bool { forests[group] != nil }

    func membership(of id: PageID) -> (group: String, forwards: Bool)? {
        pages[id].flatMap { $0.group.isEmpty ? nil : ($0.group, $0.offersToForward) }
    }

    func uplink(of id: PageID) -> PeerLinks.Link? { pages[id]?.uplink.flatMap { links[$0] } }

    /// Page `id` and those below it whose links are open, or can be expected to open.
    func viewerCount(below id: PageID) -> Int {
        guard pages[id]?.conduct.hasLinked == true else { return 1 }
        return children(of: id).reduce(1) {
            $0 + (pages[$1]?.conduct.hasLinked == true ? viewerCount(below: $1) : 0)
        }
    }

    /// Adds the new page `child` with its open link `id`. False if `parent` cannot have it.
    mutating func restore(
        _ id: LinkID, from parent: PageID, to child: PageID, group: String, forwards: Bool, at now: Instant
    ) -> Bool {
        guard links[id] == nil, pages[child] == nil,
            forests[group]?.restore(child, forwards: forwards, below: parent) == true,
            let depth = forests[group]?.nodes[child]?.depth
        else { return false }
        pages[child] = Page(group: group, offersToForward: forwards, uplink: id)
        pages[child]?.conduct.hasLinked = true
        links[id] = PeerLinks.Link(
            parent: parent, child: child, depth: depth, createdAt: now, changedAt: now, isOpen: true)
        return true
    }

    /// Adds page `id` as a root, until ``mergeTrees(at:)`` at least. False unless it is new.
    mutating func restoreRoot(_ id: PageID, group: String) -> Bool {
        guard pages[id] == nil else { return false }
        pages[id] = Page(group: group, offersToForward: true)
        pages[id]?.conduct.hasLinked = true
        forests[group, default: SiteForest()].restoreRoot(id)
        return true
    }

    /// Tells `page` to close a link that is not restored.
    mutating func refuse(_ link: LinkID, of page: PageID) { output.append((page, .close(link))) }

    /// Leaves each group with as few trees as it needs.
    mutating func mergeTrees(at now: Instant) {
        for page in forests.values.compactMap({ $0.nodes.keys.min() }).sorted() {
            change(page, at: now) { $0.merge() }
        }
    }

    /// Moves all pages of group `old` to `new` with their links, unless `new` is larger. Its own pages leave it.
    mutating func rename(_ old: String, to new: String, at now: Instant) {
        let displaced = forests[new]?.nodes.keys.sorted(by: >) ?? []
        guard displaced.count < forests[old]?.nodes.count ?? 0 else { return }
        for id in displaced { leave(id, at: now) }
        forests[new] = forests.removeValue(forKey: old)
        replacements[old] = nil
        for (id, page) in pages where page.group == old { pages[id]?.group = new }
    }

    /// Gives the position of `root` to another page. False if no leaf of its tree is known to forward.
    mutating func replaceRoot(_ root: PageID, at now: Instant) -> Bool {
        guard let group = pages[root]?.group, let others = forests[group]?.members(of: root).dropFirst(),
            others.contains(where: {
                guard let node = forests[group]?.nodes[$0] else { return false }
                return node.forwards && node.reliability == .proven && node.children.isEmpty
            })
        else { return false }
        pages[root]?.conduct.suspendForwarding(at: now)
        place(root, at: now)
        return true
    }

    /// True if the last link of page `id` to a parent did not connect.
    func hasFailedAttempt(_ id: PageID) -> Bool { pages[id]?.conduct.failedAttemptCount ?? 0 > 0 }

    mutating func setSilent(_ id: PageID, _ isSilent: Bool) {
        pages[id]?.conduct.isSilent = isSilent
        updateReliability(of: id)
    }

    /// Suspends the silent page `id` if a page that is not silent has waited a second for a link with it.
    mutating func suspendIfAwaited(_ id: PageID, at now: Instant) {
        let isAwaited = ([id] + children(of: id)).compactMap(uplink).contains { link in
            !link.isOpen && now - link.changedAt > .seconds(1)
                && [link.parent, link.child].contains { pages[$0]?.conduct.isSilent == false }
        }
        guard isAwaited else { return }
        pages[id]?.conduct.suspendUntilReport(at: now)
        place(id, at: now)
    }

    /// Lets page `id` try again, since the gateway has no copy for it.
    mutating func endSuspension(of id: PageID, at now: Instant) {
        pages[id]?.conduct.allowRetry()
        place(id, at: now)
    }

    private mutating func updateReliability(of id: PageID) {
        if let page = pages[id] { forests[page.group]?.setReliability(page.conduct.reliability, of: id) }
    }

    private func children(of id: PageID) -> [PageID] {
        pages[id].flatMap { forests[$0.group]?.nodes[id]?.children } ?? []
    }

    private func hasOpenChildLink(_ id: PageID) -> Bool {
        children(of: id).contains { uplink(of: $0)?.isOpen == true }
    }

    private func hasOpenLink(_ id: PageID) -> Bool { uplink(of: id)?.isOpen == true || hasOpenChildLink(id) }

    /// Either end may be the one that nobody reaches. An end with an open link is not, unless it keeps failing children.
    private mutating func failToOpen(_ link: PeerLinks.Link, at now: Instant) -> PageID {
        let (parentWorks, childWorks) = (hasOpenLink(link.parent), hasOpenLink(link.child))
        if !parentWorks { pages[link.parent]?.conduct.failedAttemptCount += 1 }
        if parentWorks || !childWorks { pages[link.child]?.conduct.failedAttemptCount += 1 }
        let counts = [link.parent, link.child].map { pages[$0]?.conduct.failedAttemptCount ?? 0 }
        // A child that has failed before says nothing about this parent.
        if counts[1] <= 1 { pages[link.parent]?.conduct.failedChildCount += 1 }
        for end in [link.parent, link.child] { updateReliability(of: end) }
        let blamesParent =
            parentWorks
            ? pages[link.parent]?.conduct.failedChildCount ?? 0 >= 2 && !hasOpenChildLink(link.parent)
            : childWorks || counts[0] >= counts[1]
        let other = blamesParent ? link.child : link.parent
        if pages[other]?.conduct.mayJoin == false { place(other, at: now) }
        return blame(blamesParent ? link.parent : link.child, for: link, at: now)
    }

    private mutating func blame(_ culprit: PageID, for link: PeerLinks.Link, at now: Instant) -> PageID {
        if culprit == link.parent {
            pages[culprit]?.conduct.suspendForwarding(at: now)
        } else {
            pages[culprit]?.conduct.suspend(at: now)
        }
        place(culprit, at: now)
        return culprit
    }

    /// Gives `page` the position that its conduct allows now.
    private mutating func place(_ id: PageID, at now: Instant) {
        guard let page = pages[id], !page.group.isEmpty else { return }
        let forwards = page.offersToForward && page.conduct.mayForward
        change(id, at: now) { forest in
            if page.conduct.mayJoin, forest.nodes[id]?.forwards == forwards { return }
            if page.conduct.mayJoin, forwards, forest.allowForwarding(id) { return }
            forest.remove(id)
            if page.conduct.mayJoin {
                forest.add(id, forwards: forwards, reliability: page.conduct.reliability)
            }
        }
    }

    /// Changes the forest of `page`, and then the links that differ from it.
    private mutating func change(_ page: PageID, at now: Instant, _ body: (inout SiteForest) -> Void) {
        guard let group = pages[page]?.group, !group.isEmpty else { return }
        var forest = forests.removeValue(forKey: group) ?? SiteForest()
        body(&forest)
        // All links are closed first, so that no page has too many children in between.
        let moved = [page] + forest.takeMoved()
        for id in moved { closeUplink(of: id, unlessItLeadsTo: forest.nodes[id]) }
        for id in moved where pages[id]?.uplink == nil {
            guard let node = forest.nodes[id], let parent = node.parent else { continue }
            let link = links.add(
                PeerLinks.Link(parent: parent, child: id, depth: node.depth, createdAt: now, changedAt: now),
                deadline: now + BrowserDirector.connectTimeout)
            pages[id]?.uplink = link
            output += [(parent, .accept(link)), (id, .connect(link, depth: node.depth))]
        }
        if forest.nodes.isEmpty { replacements[group] = nil } else { forests[group] = forest }
    }

    private mutating func closeUplink(of page: PageID, unlessItLeadsTo node: SiteForest.Node?) {
        guard let id = pages[page]?.uplink, let link = links[id] else { return }
        if link.parent == node?.parent, link.depth == node?.depth { return }
        links[id] = nil
        pages[page]?.uplink = nil
        output += [(link.child, .close(id)), (link.parent, .close(id))]
    }
}
