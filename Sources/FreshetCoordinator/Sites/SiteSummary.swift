import FreshetWire

/// One site of a tree, for monitoring.
package struct SiteSummary: Sendable {
    /// Which site.
    package let id: SiteID
    /// Its members, also those that are treated as single viewers.
    package private(set) var memberCount = 0
    private let stripeCount: Int
    private var enteringCount = 0
    private var hasGroup = false
    private var hasVerdict = false
    private var hasLossyMember = false
    private var hasWellMember = false

    /// Its uplink carries less than is sent to it. Members may pause before ``SiteCongestion`` has decided that.
    package var isCongested: Bool { hasVerdict || hasLossyMember && !hasWellMember }

    /// The copies that enter it by the tree and by multicast, in percent.
    package var copiesPercent: Int { enteringCount * 100 / stripeCount + (hasGroup ? 100 : 0) }

    /// The sites of `tree` by name, without the public addresses of single viewers.
    static func all(in tree: borrowing TreeModel) -> [SiteSummary] {
        var sites: [SiteID: SiteSummary] = [:]
        let stripeCount = tree.forest.stripeCount
        for member in tree.members.indices where !tree.members[member].isRemoved {
            guard let id = tree.members[member].site.id else { continue }
            sites[id, default: SiteSummary(id: id, stripeCount: stripeCount)].add(member, in: tree)
        }
        let shown = sites.values.filter { $0.memberCount > 1 || !$0.id.isPublic }
        return shown.map { ($0.id.description, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    private mutating func add(_ member: Int, in tree: borrowing TreeModel) {
        memberCount += 1
        if tree.sites.ofSource.contains(id) { return }
        if tree.isSiteCongested(member) { hasVerdict = true }
        if !tree.members[member].health.isWell { hasLossyMember = true }
        if tree.members[member].health.isWell, tree.members[member].health.wasWell { hasWellMember = true }
        let path = tree.members[member].reception.paths.fed
        if path == .group { hasGroup = true }
        if path == .group || path == .island { return }
        for stripe in tree.stripes {
            if let parent = tree.forest.parent(member, stripe), tree.members[parent].site.id != id {
                enteringCount += 1
            }
        }
    }
}
