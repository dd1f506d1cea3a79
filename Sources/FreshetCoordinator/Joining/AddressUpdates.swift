import FreshetCore
import FreshetWire

/// What follows in the tree when a member's NAT mapping is found, or its address changes.
enum AddressUpdates {
    /// Takes what the reflectors have told `member`. Only addresses with a valid cookie count.
    static func note(_ message: OutsideMessage, from member: Int, in tree: inout TreeModel) {
        let old = tree.members[member].endpoint
        var reflected = [PeerAddress?](repeating: nil, count: tree.configuration.mirrorPorts.count)
        for entry in message.seen {
            let index = Int(entry.reflector)
            let reflector = AddressReflector(index, key: tree.configuration.mirrorKey)
            guard index < reflected.count, let nonce = old.reflectorNonce,
                reflector.cookie(for: entry.address, nonce: nonce) == entry.cookie
            else {
                tree.tally.ignoredCount += 1
                continue
            }
            reflected[index] = entry.address
        }
        guard
            tree.members[member].endpoint.note(
                reflected: reflected.compactMap { $0 }, isSource: member == tree.source)
        else { return }
        if tree.members[member].endpoint.reach != old.reach { ChildLimits.update(member, in: &tree) }
        tree.reindex(member)
        tree.orphans.retry(at: tree.now)
    }

    /// Gives the new address of `member` to its children, and to those whose backup it is.
    static func announce(_ member: Int, in tree: inout TreeModel) {
        var users = Set(tree.members[member].slots.backupUsers)
        for stripe in tree.stripes { users.formUnion(tree.forest.children(member, stripe)) }
        for user in users.sorted() {
            var stripes = StripeSet()
            for stripe in tree.stripes where tree.forest.parent(user, stripe) != nil {
                stripes.insert(StripeSet(stripe))
            }
            Signalling.assign(user, stripes, in: &tree)
        }
        // The source is everybody's last cold backup.
        guard member == tree.source else { return }
        for other in tree.members.indices { tree.members[other].coldBackupsGiven = nil }
    }
}
