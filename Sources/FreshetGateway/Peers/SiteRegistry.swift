internal import FreshetCoordinator
internal import FreshetNet
internal import Synchronization

/// The sites that have pages at one server. Its channels share them, as they share the sites' uplinks.
package final class SiteRegistry: Sendable {
    private let sites = Mutex<[SiteID: (site: SharedSite, pageCount: Int)]>([:])
    private let firstLink: Int?

    /// No site has pages yet. Each numbers its links from `firstLink`, or else from a random number.
    package init(firstLink: Int? = nil) { self.firstLink = firstLink }

    /// The site `id`, which is kept until ``release(_:)`` has been called as often.
    func retain(_ id: SiteID) -> SharedSite {
        sites.withLock { sites in
            // JavaScript's numbers are exact up to 53 bits.
            var entry =
                sites[id] ?? (SharedSite(firstLink: firstLink ?? Int(SystemRandom.next() >> 16) + 1), 0)
            entry.pageCount += 1
            sites[id] = entry
            return entry.site
        }
    }

    func release(_ id: SiteID) {
        sites.withLock { sites in
            sites[id]?.pageCount -= 1
            if sites[id]?.pageCount == 0 { sites[id] = nil }
        }
    }
}
