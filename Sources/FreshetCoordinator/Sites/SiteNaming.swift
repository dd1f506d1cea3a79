import FreshetWire

/// Finds the site that a member belongs to: by its own name for it, a service's, a neighbour's, or its address. Members
/// behind one uplink must agree, since two sites there would take two copies.
enum SiteNaming {
    /// `member` has joined, or has come back.
    static func note(_ join: JoinMessage, of member: Int, in tree: inout TreeModel) {
        let address = tree.members[member].endpoint.address
        let id = join.role == .standby ? nil : SiteID(join, at: address)
        if join.role == .source { return noteSource(member, at: id, in: &tree) }
        SiteMembership.assign(member, to: id.map(tree.sites.resolve), in: &tree)
        tree.members[member].site.hasOwnName = !join.site.isEmpty && !join.isSiteAssigned
        let network = SiteID(of: address)
        guard let id, tree.members[member].site.hasOwnName, !address.isLoopback,
            !tree.sites.ofSource.contains(network),
            tree.sites.resolve(network) == network
        else { return }
        tree.sites.name(network, as: id, limit: tree.configuration.memberLimit)
        for neighbour in tree.sites.members(of: network) {
            SiteMembership.assign(neighbour, to: id, in: &tree)
        }
    }

    /// The service's sites have changed. `site` gives that of an address.
    static func rename(by site: (PeerAddress) -> SiteID, in tree: inout TreeModel) {
        for member in tree.members.indices where !tree.members[member].isRemoved && !tree.isLeaving(member) {
            let id = site(tree.members[member].endpoint.address)
            if member == tree.source {
                noteSource(member, at: id, in: &tree)
            } else if tree.members[member].site.id != nil, !tree.members[member].site.hasOwnName {
                SiteMembership.assign(member, to: tree.sites.resolve(id), in: &tree)
            }
        }
    }

    private static func noteSource(_ source: Int, at id: SiteID?, in tree: inout TreeModel) {
        let endpoint = tree.members[source].endpoint
        let networks = ([endpoint.address] + endpoint.otherAddresses).map(SiteID.init(of:))
        SiteMembership.setSitesOfSource(networks + (id.map { [$0] } ?? []), in: &tree)
    }
}
