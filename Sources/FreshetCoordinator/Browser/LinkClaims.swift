internal import FreshetCore

/// The links that pages have brought from an earlier connection, until both ends are back.
struct LinkClaims {
    typealias PageID = BrowserDirector.PageID
    typealias LinkID = BrowserDirector.LinkID

    /// The ends that have named one link.
    struct Claim {
        var parent: PageID?
        var child: PageID?
        fileprivate var deadline: Instant
    }

    /// How long one end waits for the other.
    private static let timeout = Nanoseconds.seconds(8)

    private var claims: [LinkID: Claim] = [:]

    var isEmpty: Bool { claims.isEmpty }

    subscript(link: LinkID) -> Claim? { claims[link] }

    /// Notes the links that `page` names in `share`. The first page to name an end has it.
    mutating func add(_ share: PeerRequest.Share, of page: PageID, at now: Instant) {
        for link in share.childLinks { add(page, as: \.parent, of: link, at: now) }
        if let link = share.parentLink { add(page, as: \.child, of: link, at: now) }
    }

    mutating func remove(_ link: LinkID) -> Claim? { claims.removeValue(forKey: link) }

    func overdue(at now: Instant) -> [LinkID] { claims.filter { $1.deadline <= now }.keys.sorted() }

    private mutating func add(
        _ page: PageID, as end: WritableKeyPath<Claim, PageID?>, of link: LinkID, at now: Instant
    ) {
        // With both ends back, the parent may still wait for its own parent.
        var claim = claims[link] ?? Claim(deadline: now)
        guard claim[keyPath: end] == nil else { return }
        claim[keyPath: end] = page
        claim.deadline = claim.deadline + Self.timeout
        claims[link] = claim
    }
}
