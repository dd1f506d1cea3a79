import FreshetCore
import FreshetWire

/// Finding a parent without the coordinator: when the warm backups have failed too, the cold ones are called one after the
/// other. While the coordinator answers they are left alone, for it knows better where there is a place.
extension TreeNode {
    /// True when it is the turn of a cold backup to be asked for `stripe`.
    func needsColdBackup(_ stripe: Int) -> Bool {
        guard stripes[stripe].reason != nil, stripes[stripe].nextBackup >= stripes[stripe].backups.count,
            stripes[stripe].coldCallCount < coldBackups.count, leavingAt == nil
        else { return false }
        guard isConnected else { return true }
        // A host that has lost power closes no connection.
        guard let since = stripes[stripe].starvingSince else { return false }
        return now - max(since, coordinatorHeard) >= configuration.coordinatorPatience
    }

    /// Calls the next cold backup for `stripe`; false when it is not their turn, or all have been called.
    mutating func callColdBackup(_ stripe: Int) -> Bool {
        while needsColdBackup(stripe) {
            let offer = coldBackups[stripes[stripe].coldCallCount]
            stripes[stripe].coldCallCount += 1
            guard mayHelp(offer, with: stripe), let link = takeOffer(offer) else { continue }
            stripes[stripe].call(link, until: now + patience(with: link))
            want(stripe, from: link)
            return true
        }
        return false
    }

    /// False for an offer that is out of date, for who has been asked already, and for a child, which has nothing either.
    private func mayHelp(_ offer: ParentOffer, with stripe: Int) -> Bool {
        guard offer.ticket.epoch == epoch else { return false }
        guard let link = link(to: offer) else { return true }
        return member(of: link) == offer.member && stripes[stripe].parent != link
            && !stripes[stripe].backups.contains(link) && !stripesSent(to: link).has(stripe)
    }
}
