package import FreshetCoordinator
internal import FreshetCore
package import FreshetNet
package import FreshetWire
internal import Synchronization

/// The sites that an operator has named, and the site of any address.
package final class SiteTable: Sendable {
    /// Viewers with short paths between them.
    package struct Site: Equatable, Sendable {
        /// Differs between sites also where the name does not.
        package let id: SiteID
        /// What the dashboard, the API and the metrics call it.
        package let name: String
        /// The subnets that the operator has given; none for a site that is not named.
        package var subnets: [Subnet] = []
        /// False where pages must not forward.
        package var allowsPeers = true
        /// The URL of its own service, with a slash at the end.
        package var gateway: String?
        /// The bits a second that pages may take across its uplink.
        package var uplink: Int?

        /// A site called `name`.
        package init(name: String) { self.init(.named(name)) }

        fileprivate init(_ id: SiteID) {
            self.id = id
            name = id.label
        }
    }

    /// What ``isName(_:)`` requires, for a person.
    package static let nameRule =
        "a site's name has 1 to 64 printable characters without '/', and is not 'other'"

    /// True if a site may be called `text`.
    package static func isName(_ text: String) -> Bool {
        (1...64).contains(text.count) && !text.contains("/") && text != SiteID.otherLabel
            && SafeText.escaped(text) == text
    }

    /// A table without named sites.
    package static let empty = SiteTable([])

    /// The named sites.
    package let sites: [Site]

    /// A table of these named `sites`.
    package init(_ sites: [Site]) { self.sites = sites }

    /// The site with the narrowest subnet that contains `address`.
    package func site(of address: SocketAddress) -> Site {
        var best: (site: Site, bitCount: Int)?
        for site in sites {
            for subnet in site.subnets
            where subnet.bitCount > best?.bitCount ?? -1 && subnet.contains(address) {
                best = (site, subnet.bitCount)
            }
        }
        return best?.site ?? Site(SiteID(of: address.peerAddress))
    }

    /// The site of a tree's member at `address`.
    package func id(of address: PeerAddress) -> SiteID {
        site(of: SocketAddress(mapped: address.high, address.low, port: 0)).id
    }

    /// Names the site in `join`, which comes from `observed`, unless the member has named one itself.
    package func complete(_ join: inout JoinMessage, from observed: PeerAddress) {
        let address = observed.isLoopback ? join.addresses.first ?? observed : observed
        guard join.site.isEmpty, case .named(let name) = id(of: address) else { return }
        join.site = name
        join.isSiteAssigned = true
    }
}

/// The table that is in force in a service. A reload replaces it.
package final class CurrentSites: Sendable {
    private let table = Mutex(SiteTable.empty)

    /// No site is named yet.
    package init() {}

    /// Puts `next` in force.
    package func replace(by next: SiteTable) { table.withLock { $0 = next } }

    /// The table in force.
    package var current: SiteTable { table.withLock { $0 } }
}

/// What an operator has said about the pages of a channel.
package struct PeerSettings: Equatable, Sendable {
    /// For a server that has `peers` and speaks plain HTTP to other hosts.
    package static let plainHTTPWarning =
        "peers needs HTTPS: a page that is loaded by plain HTTP cannot verify chunks, and takes its own copy"

    /// Pages may forward to each other.
    let isOn: Bool
    let sites: SiteTable
    /// A `stun:` URL, or a port of the gateway's host.
    let stun: String
    let registry: SiteRegistry
    /// What admits this page at the gateway of its site.
    let siteTokens: SiteTokens?

    /// Pages forward if `isOn`. They ask `stun` for their addresses: a `stun:` URL, or a port of the gateway's host.
    package init(
        isOn: Bool = false, sites: SiteTable = .empty, stun: String = "",
        registry: SiteRegistry = SiteRegistry(), siteTokens: SiteTokens? = nil
    ) {
        self.siteTokens = siteTokens
        self.isOn = isOn
        self.sites = sites
        self.stun = stun
        self.registry = registry
    }

    /// True for the same settings and the very same table.
    package static func == (a: PeerSettings, b: PeerSettings) -> Bool {
        a.isOn == b.isOn && a.sites === b.sites && a.stun == b.stun
    }
}

/// What admits a page at the gateway of its site.
package struct SiteTokens: Equatable, Sendable {
    /// Every release accepts this one, for watching live.
    package let live: String
    /// This one also has the viewer's earliest time.
    package let rewind: String?

    /// The tokens of one page.
    package init(live: String, rewind: String?) {
        self.live = live
        self.rewind = rewind
    }
}
