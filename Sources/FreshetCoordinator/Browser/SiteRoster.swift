internal import FreshetCore
internal import FreshetWire

/// The pages of one site. It keeps each in the group of the ``BrowserDirector`` that it belongs in, with the links that
/// it has brought from an earlier connection.
struct SiteRoster {
    typealias PageID = BrowserDirector.PageID

    /// A page that is silent for so long has probably lost its connection. It opens another a second later.
    static let absenceTime = Nanoseconds.seconds(7)

    var pages: [PageID: SitePage] = [:]
    var director: BrowserDirector
    private var claims = LinkClaims()
    private var hasRestoredRoots = false
    private var purgeDeadline = Instant.zero

    init(firstLink: Int) { director = BrowserDirector(firstLink: firstLink) }

    mutating func add(_ page: SitePage, as id: PageID, at now: Instant) {
        removeAbsentFromTrees(at: now)
        pages[id] = page
        claims.add(page.share, of: id, at: now)
    }

    mutating func remove(_ id: PageID, at now: Instant) {
        guard let share = pages.removeValue(forKey: id)?.share else { return }
        director.remove(id, at: now)
        for case let link? in share.childLinks + [share.parentLink] { dropClaim(link, by: id, at: now) }
    }

    /// True while page `id` waits for its former parent to reconnect.
    func awaitsParent(_ id: PageID) -> Bool {
        pages[id]?.share.parentLink.flatMap { claims[$0]?.child } == id
    }

    /// Puts page `id` where it belongs. A change that the page has asked for `isLimited` in its rate.
    mutating func place(_ id: PageID, isLimited: Bool = true, at now: Instant) {
        guard let page = pages[id] else { return }
        let forwards = page.share.mode == .forward
        let present = director.membership(of: id)
        guard let group = page.group else { return director.leave(id, at: now) }
        if present?.group == group, present?.forwards == forwards { return }
        let childLinks = page.share.childLinks.filter { claims[$0]?.parent == id }
        if awaitsParent(id), let link = page.share.parentLink {
            guard let parent = claims[link]?.parent, director.membership(of: parent) != nil else { return }
            guard director.restore(link, from: parent, to: id, group: group, forwards: forwards, at: now)
            else {
                return dropClaim(link, at: now)
            }
            _ = claims.remove(link)
        } else if !childLinks.isEmpty, forwards, director.restoreRoot(id, group: group) {
            hasRestoredRoots = true
        } else if !isLimited || pages[id]?.joins.take(at: now) == true {
            director.join(id, group: group, forwards: forwards, at: now)
        } else {
            director.leave(id, at: now)
        }
        for child in childLinks.compactMap({ claims[$0]?.child }) { place(child, at: now) }
    }

    /// The renditions of many pages have changed. A group whose pages go on together keeps its links.
    mutating func regroup(at now: Instant) {
        var moves: [String: [String: Int]] = [:]
        for (id, page) in pages where page.share.followsBudget {
            guard let old = director.membership(of: id)?.group, let new = page.group else { continue }
            moves[old, default: [:]][new, default: 0] += 1
        }
        for (old, counts) in moves.sorted(by: { $0.key < $1.key }) {
            if let new = counts.max(by: { ($0.value, $0.key) < ($1.value, $1.key) })?.key {
                director.rename(old, to: new, at: now)
            }
        }
        for id in pages.keys.sorted() { place(id, isLimited: false, at: now) }
    }

    /// Page `id` gives up `link`. Does nothing unless it has claimed that link.
    mutating func dropClaim(_ link: Int, by id: PageID, at now: Instant) {
        if claims[link]?.parent == id || claims[link]?.child == id { dropClaim(link, at: now) }
    }

    mutating func advance(to now: Instant) {
        director.advance(to: now)
        for link in claims.overdue(at: now) { dropClaim(link, at: now) }
        if claims.isEmpty, exchange(&hasRestoredRoots, with: false) { director.mergeTrees(at: now) }
    }

    private mutating func dropClaim(_ link: Int, at now: Instant) {
        guard let claim = claims.remove(link) else { return }
        for case let end? in [claim.parent, claim.child] { director.refuse(link, of: end) }
        if let child = claim.child { place(child, at: now) }
    }

    /// This waits for an arrival: during an outage all pages are silent, and their links are still good.
    private mutating func removeAbsentFromTrees(at now: Instant) {
        guard now >= purgeDeadline else { return }
        purgeDeadline = now + .seconds(1)
        // The newest pages are mostly leaves, which nobody has to replace.
        for id in pages.filter({ now - $1.heardAt > Self.absenceTime }).keys.sorted(by: >) {
            pages[id]?.isAbsent = true
            director.leave(id, at: now)
        }
    }
}
