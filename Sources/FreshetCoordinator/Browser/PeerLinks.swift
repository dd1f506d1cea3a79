internal import FreshetCore

/// The links between pages, and how far the signalling of each has come.
struct PeerLinks {
    typealias PageID = BrowserDirector.PageID
    typealias LinkID = BrowserDirector.LinkID

    /// What one end of a link has sent.
    struct Signals {
        var hasDescription = false
        var candidateCount = 0
    }

    struct Link {
        let parent: PageID
        let child: PageID
        let depth: Int
        let createdAt: Instant
        /// When it was made, or its last description passed.
        var changedAt: Instant
        var isOpen = false
        var fromParent = Signals()
        var fromChild = Signals()
    }

    private var links: [LinkID: Link] = [:]
    private var nextID: LinkID
    /// The deadlines of the newest links, in their order. Those before `expiredCount` have passed.
    private var deadlines: [(link: LinkID, time: Instant)] = []
    private var expiredCount = 0

    init(firstID: LinkID) { nextID = firstID }

    /// The link `id`; `nil` once it is closed.
    subscript(id: LinkID) -> Link? {
        get { links[id] }
        set { links[id] = newValue }
    }

    /// Adds `link`, which must open by `deadline`.
    mutating func add(_ link: Link, deadline: Instant) -> LinkID {
        // A restored link has kept its number.
        while links[nextID] != nil { nextID += 1 }
        links[nextID] = link
        deadlines.append((nextID, deadline))
        nextID += 1
        return nextID - 1
    }

    /// The other end of link `id`, if `page` is one end and has not sent too many such signals.
    mutating func route(_ kind: BrowserDirector.Signal, on id: LinkID, from page: PageID) -> PageID? {
        guard var link = links[id], page == link.parent || page == link.child else { return nil }
        var sent = page == link.parent ? link.fromParent : link.fromChild
        switch kind {
        case .description:
            guard !sent.hasDescription, page == link.child || link.fromChild.hasDescription else {
                return nil
            }
            sent.hasDescription = true
        case .candidate:
            guard sent.hasDescription, sent.candidateCount < BrowserDirector.candidateLimit else {
                return nil
            }
            sent.candidateCount += 1
        }
        if page == link.parent { link.fromParent = sent } else { link.fromChild = sent }
        links[id] = link
        return page == link.parent ? link.child : link.parent
    }

    /// The next link that has not opened in time.
    mutating func takeOverdue(at now: Instant) -> Link? {
        if expiredCount > deadlines.count / 2 {
            deadlines.removeFirst(expiredCount)
            expiredCount = 0
        }
        while expiredCount < deadlines.count, deadlines[expiredCount].time <= now {
            let link = links[deadlines[expiredCount].link]
            expiredCount += 1
            if link?.isOpen == false { return link }
        }
        return nil
    }
}
