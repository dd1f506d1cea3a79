import FreshetCore
import FreshetWire

/// How a member of a scaled rendition may step up. Its probe tests only the link to its parent, so the entry probes for
/// the whole site.
enum SiteRenditions: Sendable {
    case probes
    /// The next rendition would be a new copy on an uplink that its probe does not cross.
    case awaitsEntry
    /// The next rendition enters the site, but it is not known whether the uplink carries it.
    case onTrial
    /// The site has the next rendition already.
    case inSite

    /// A new entry has shown within this time whether it receives well.
    private static let trialInterval = Nanoseconds.seconds(8)

    /// `offers` as a member of the tree of `rendition` is told them. No release probes for an offer without a rate.
    func adjust(_ offers: inout [RenditionOffer], above rendition: Rendition) {
        guard let next = offers.lastIndex(where: { $0.rendition > rendition }) else { return }
        offers[next].isInSite = self == .inSite || self == .onTrial
        if self == .awaitsEntry || self == .onTrial { offers[next].kilobits = 0 }
    }

    /// The sites outside the source's in which `tree` has members.
    static func sites(of tree: borrowing TreeModel) -> [SiteID] {
        tree.members.indices.compactMap {
            tree.members[$0].connection != nil && tree.isRemote($0) ? tree.members[$0].site.id : nil
        }
    }

    /// Tells the members of `tree` of a change. `higher` is the tree of the next rendition.
    static func update(_ tree: inout TreeModel, below higher: borrowing TreeModel) {
        for member in tree.members.indices where tree.members[member].connection != nil {
            let step = SiteRenditions(of: member, in: tree, below: higher)
            if exchange(&tree.members[member].renditions, with: step) != step {
                Signalling.sendState(to: member, in: &tree)
            }
        }
    }

    private init(of member: Int, in tree: borrowing TreeModel, below higher: borrowing TreeModel) {
        self = .probes
        guard let id = tree.members[member].site.id, tree.members[member].site.separation == nil,
            !tree.sites.ofSource.contains(id)
        else { return }
        let entries = (higher.sites.index(of: id).map { higher.sites[$0].entries[0] } ?? []).filter {
            !higher.members[$0].health.isWithdrawn
        }
        let newEntries = entries.filter { higher.now - higher.members[$0].joined < Self.trialInterval }
        if let entry = entries.first(where: { higher.isDelivering($0, 0) }) {
            let health = higher.members[entry].health
            self = !health.wasWell && newEntries.contains(entry) || health.isCongested ? .onTrial : .inSite
        } else if !newEntries.isEmpty {
            // A full uplink may be why the entry misses its parent, and a probe would add to that.
            self = .onTrial
        } else if let entry = tree.entry(above: member, 0), entry != member, tree.members[entry].hasResumed {
            // An entry that has joined this tree first has a fixed rendition, and never probes.
            self = .awaitsEntry
        }
    }
}
