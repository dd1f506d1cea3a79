import FreshetCore
import FreshetWire

/// Cold backups: admission tokens for the time without a coordinator. They are drawn from the whole tree, so they do not
/// fail with a member's neighbours. They have no reserved slot and no link, as in the passive view of HyParView (Leitão,
/// Pereira and Rodrigues, DSN 2007).
enum ColdBackupOffers {
    /// Well within the lifetime of an admission token.
    private static let refreshInterval = Nanoseconds.seconds(30)
    private static let drawCount = 32

    /// Sends `member` a new list, if that is due.
    static func refresh(for member: Int, in tree: inout TreeModel) {
        guard tree.configuration.coldBackupCount > 0, !tree.run.hasEnded, let source = tree.source,
            isDue(for: member, in: tree)
        else { return }
        tree.members[member].coldBackupsGiven = (tree.now, tree.run.epoch)
        let staysInSite = tree.stripes.allSatisfy { SiteBackups.stayInSite(member, $0, in: tree) }
        var parents = draw(for: member, staysInSite: staysInSite, in: tree)
        // The source is full now, but it alone has the stream when all its children have failed.
        if !staysInSite, needsNoHolePunching(source, from: member, in: tree) { parents.append(source) }
        let all = StripeSet(first: tree.forest.stripeCount)
        let offers = parents.map {
            Signalling.offer($0, to: member, stripes: [], backupStripes: all, in: &tree)
        }
        Signalling.send(.coldBackups(ColdBackupsMessage(offers: offers)), to: member, in: &tree)
    }

    /// In a growing tree free slots are soon taken, so a new member gets a list whenever its age has doubled.
    private static func isDue(for member: Int, in tree: borrowing TreeModel) -> Bool {
        // The last coordinator's list is better than one from a part of the tree.
        if tree.isRebuilding { return false }
        guard let given = tree.members[member].coldBackupsGiven, given.epoch == tree.run.epoch else {
            return true
        }
        let age = max(given.at - tree.members[member].joined, tree.configuration.reportInterval)
        return tree.now - given.at >= min(age, refreshInterval)
    }

    private static func draw(for member: Int, staysInSite: Bool, in tree: borrowing TreeModel) -> [Int] {
        let spare = tree.slotIndex.spare
        let neighbours = staysInSite ? tree.site(of: member).map { tree.sites[$0].members } : nil
        let choiceCount = neighbours?.count ?? spare.count
        guard choiceCount > 0 else { return [] }
        let count = min(tree.configuration.coldBackupCount, ColdBackupsMessage.offerLimit) - 1
        let search = ParentSearch(
            stripe: tree.members[member].slots.home ?? 0, slot: .unused, staysInSite: staysInSite)
        // With a separate generator, a seed gives the same tree with and without cold backups.
        var random = tree.random.split(by: UInt64(tree.tokenIssuer.serial))
        var found: [Int] = []
        for _ in 0..<drawCount where found.count < count {
            let position = Int(random.below(UInt64(choiceCount)))
            let candidate = neighbours?[position] ?? Int(spare[position])
            guard candidate != tree.source, !found.contains(candidate),
                search.accepts(candidate, for: member, in: tree),
                needsNoHolePunching(candidate, from: member, in: tree)
            else { continue }
            found.append(candidate)
        }
        return found.sorted { tree.members.roundTrip($0, member) < tree.members.roundTrip($1, member) }
    }

    /// Without a coordinator, nobody tells `parent` to open its NAT.
    private static func needsNoHolePunching(_ parent: Int, from member: Int, in tree: borrowing TreeModel)
        -> Bool
    {
        guard tree.members.canReach(parent, from: member) else { return false }
        return tree.members[parent].endpoint.reach == .open
            || tree.members.alternateAddress(of: parent, for: member) != nil
    }
}
