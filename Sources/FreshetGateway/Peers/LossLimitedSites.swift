internal import FreshetCoordinator
internal import FreshetCore

/// The sites whose slow feeds are explained by loss and distance, and not by a full uplink.
///
/// Many connections on a full uplink can look the same. There the budget soon makes pages wait, which settles the question.
struct LossLimitedSites {
    private enum Finding {
        case suspected(since: Instant)
        case reported
        case pagesWait
    }

    /// The budget has so long to show that the uplink is full after all.
    private static let confirmationTime = Nanoseconds.seconds(8)
    private static let lifetime = Nanoseconds.seconds(30)

    private var entries: [SiteID: (finding: Finding, expiry: Instant)] = [:]

    func contains(_ site: SiteID, at now: Instant) -> Bool {
        switch finding(of: site, at: now) {
        case .suspected, .reported: true
        case .pagesWait, nil: false
        }
    }

    /// A connection of `site` seems limited. Returns true once, when that is to be reported.
    mutating func noteLimit(in site: SiteID, at now: Instant) -> Bool {
        switch finding(of: site, at: now) {
        case nil: set(.suspected(since: now), for: site, at: now)
        case .suspected(let since) where now - since >= Self.confirmationTime:
            set(.reported, for: site, at: now)
            return true
        case .suspected, .pagesWait: break
        case .reported: set(.reported, for: site, at: now)
        }
        return false
    }

    /// A page of `site` waits for a copy.
    mutating func noteWaiting(in site: SiteID, at now: Instant) { set(.pagesWait, for: site, at: now) }

    private func finding(of site: SiteID, at now: Instant) -> Finding? {
        entries[site].flatMap { now < $0.expiry ? $0.finding : nil }
    }

    private mutating func set(_ finding: Finding, for site: SiteID, at now: Instant) {
        if entries[site] == nil { entries = entries.filter { now < $1.expiry } }
        entries[site] = (finding, now + Self.lifetime)
    }
}
