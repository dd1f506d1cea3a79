import FreshetCore
import FreshetWire

/// Cold backups: tickets given ahead, for the time when there is no coordinator to give any. They are drawn from all
/// over the tree, so that they do not fail with a member's neighbourhood, and cost nothing until they are called: no
/// place is promised, no link kept (the passive view of HyParView; Leitão, Pereira and Rodrigues, DSN 2007).
extension Coordinator {
    /// They are renewed after so long at the latest, well within the eras for which a ticket is good.
    private static let coldInterval = Nanoseconds.seconds(30)
    /// Members with free places that are looked at for them.
    private static let coldDrawCount = 32

    /// Gives `member` other cold backups, if it is time.
    mutating func renewColdBackups(_ member: Int) {
        guard configuration.coldBackupCount > 0, !hasEnded, let source, areColdBackupsDue(member) else {
            return
        }
        records[member].coldBackupsGiven = (now, epoch)
        var parents = drawColdBackups(for: member)
        // It is full now, but when all primaries are gone nobody else has the stream.
        if canCallUnannounced(source, from: member) { parents.append(source) }
        let all = StripeSet(first: forest.stripeCount)
        let offers = parents.map { offer(of: $0, to: member, stripes: [], backupStripes: all) }
        send(.coldBackups(ColdBackupsMessage(offers: offers)), to: member)
    }

    /// Who joins a tree that is growing is named places that are soon taken: it gets others whenever its age has doubled.
    private func areColdBackupsDue(_ member: Int) -> Bool {
        // A coordinator that has just come back knows fewer than the one before.
        guard settledAt == nil else { return false }
        guard let given = records[member].coldBackupsGiven, given.epoch == epoch else { return true }
        let age = max(given.at - records[member].joined, configuration.reportInterval)
        return now - given.at >= min(age, Coordinator.coldInterval)
    }

    private func drawColdBackups(for member: Int) -> [Int] {
        guard !spare.isEmpty else { return [] }
        let count = min(configuration.coldBackupCount, ColdBackupsMessage.offerLimit) - 1
        let search = Search(stripe: records[member].home ?? 0, takesPromised: true)
        // A generator of their own: the same tree grows with them and without.
        var chance = random.split(by: UInt64(serial))
        var found: [Int] = []
        for _ in 0..<Coordinator.coldDrawCount where found.count < count {
            let candidate = Int(spare[Int(chance.below(UInt64(spare.count)))])
            guard candidate != source, !found.contains(candidate), canTake(candidate, search),
                canCallUnannounced(candidate, from: member), isAllowed(candidate, for: member, search)
            else { continue }
            found.append(candidate)
        }
        return found.sorted { distance($0, member) < distance($1, member) }
    }

    /// Nobody will be there to tell `parent` to open its NAT.
    private func canCallUnannounced(_ parent: Int, from member: Int) -> Bool {
        canReach(parent, from: member)
            && (records[parent].reach == .open || inside(of: parent, for: member) != nil)
    }
}
