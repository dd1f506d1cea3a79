import FreshetCore
import FreshetWire

/// Trees over networks with no route between them, and members whose address changes.
extension Coordinator {
    /// True if `child` probably has no route to `parent`. The source is tried in any case.
    func isApart(_ parent: Int, from child: Int) -> Bool {
        parent != source
            && records[parent].networks.isApart(
                at: records[parent].address, from: records[child].address, on: records[child].networks)
    }

    /// Another address of `member`, on the network of `other`; `nil` if its main one is the best.
    func otherAddress(of member: Int, for other: Int) -> PeerAddress? {
        records[member].networks.address(
            beside: records[member].address, for: records[other].address, on: records[other].networks)
    }

    /// Nobody whom `member` reaches has a slot. If the source's slots went to other networks, one of its children moves
    /// down in its own network and `member` takes the slot. Failing that, `member` tries the other networks.
    mutating func placeAcrossNetworks(_ member: Int, _ stripe: Int) -> Bool {
        guard let source, records[member].networks.via != nil else { return false }
        let strangers = forest.children(source, stripe).filter { isApart($0, from: member) }
        for child in strangers where canReach(source, from: member) {
            var search = Search(stripe: stripe, excluded: [source], height: forest.height(of: child, stripe))
            search.takesPromised = true
            guard let parent = bestParent(for: child, search) else { continue }
            setParent(child, stripe, to: parent)
            setParent(member, stripe, to: source)
            chooseBackups(child, stripe)
            release(child, from: source)
            tell(child, StripeSet(stripe), isRegraft: true)
            return true
        }
        if strangers.isEmpty { return false }
        records[member].networks.triesAnyNetwork = true
        defer { records[member].networks.triesAnyNetwork = false }
        var search = Search(stripe: stripe, height: forest.height(of: member, stripe))
        search.takesPromised = true
        guard let parent = bestParent(for: member, search) else { return false }
        setParent(member, stripe, to: parent)
        return true
    }

    /// `member` is back at another address: its children, and those who hold it as a backup, are told.
    mutating func announceAddress(of member: Int) {
        var holders = Set(records[member].promisedTo.map { Int($0) })
        for stripe in 0..<forest.stripeCount { holders.formUnion(forest.children(member, stripe)) }
        for holder in holders.sorted() {
            var stripes = StripeSet()
            for stripe in 0..<forest.stripeCount where forest.parent(holder, stripe) != nil {
                stripes.insert(StripeSet(stripe))
            }
            tell(holder, stripes, isRegraft: true)
        }
        // The source is everybody's last cold backup.
        if member == source { for index in records.indices { records[index].coldBackupsGiven = nil } }
    }
}
