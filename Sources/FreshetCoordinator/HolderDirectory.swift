internal import FreshetCore
package import FreshetWire

/// The coordinator's list of who holds which packets of one stream. It answers `locate` and makes the admission tokens for
/// feeds.
///
/// Its clients are connections whose `join` was `idle`. They have no slot in the tree, and are admitted after the stream's
/// end too. All of its state comes from them and from the source, so a new coordinator rebuilds it.
package struct HolderDirectory {
    /// A connection and what it has reported.
    package struct Client {
        /// Where the connection comes from.
        package let observed: PeerAddress
        let site: SiteID?
        /// Its last report.
        package fileprivate(set) var report = HoldsMessage()
    }

    /// Holders behind another NAT are reachable only with a forwarded port. So many are named, after the others.
    private static let doubtfulLimit = 2

    /// By connection.
    package private(set) var clients: [UInt32: Client] = [:]
    /// The connections that serve.
    private var servers: Set<UInt32> = []
    /// The source's epoch, as the tree knows it.
    private var source = HoldersMessage()
    /// The source has not sent before it joined, so the first number that it tells is the epoch's first.
    private var isSourceNew = false
    private var origin: (value: StreamOrigin, epoch: UInt32)?
    private var output: [(connection: UInt32, message: HoldersMessage)] = []

    /// An empty directory. `awaitsNext`: another source may follow one that has ended.
    package init(awaitsNext: Bool) { source.awaitsNext = awaitsNext }

    /// Admits `connection`, and tells it the state of the stream.
    package mutating func admit(_ connection: UInt32, from observed: PeerAddress, site: SiteID? = nil) {
        clients[connection] = Client(observed: observed, site: site)
        var message = state(of: 0)
        message.seen = observed
        output.append((connection, message))
    }

    /// `connection` has closed.
    package mutating func remove(_ connection: UInt32) {
        clients[connection] = nil
        servers.remove(connection)
    }

    /// A source asks to join the tree.
    package mutating func noteSource(_ join: JoinMessage) { isSourceNew = join.resuming == .none }

    /// Follows the tree's state; `highest` is 0 while unknown. Clients are told when an epoch starts or ends.
    package mutating func follow(epoch: UInt32, highest: Int64, hasEnded: Bool) {
        guard epoch != 0, highest > 0, highest < FeedRecord.numberLimit else { return }
        let isNews = epoch != source.epoch || hasEnded != source.hasEnded
        if epoch != source.epoch {
            // A source whose first number is 0 tells 1.
            source.first = isSourceNew || source.epoch != 0 ? (highest == 1 ? 0 : highest) : nil
        }
        (source.epoch, source.highest, source.hasEnded) = (epoch, highest, hasEnded)
        guard isNews else { return }
        let message = state(of: epoch)
        for connection in clients.keys.sorted() { output.append((connection, message)) }
    }

    /// The source has said where and when its epoch began. It holds for the next messages.
    package mutating func note(_ origin: StreamOrigin?, of epoch: UInt32) {
        self.origin = origin.map { ($0, epoch) }
    }

    /// Takes a client's message. While the uplink of its site is full, it is sent to no holder outside.
    package mutating func receive(
        _ message: DirectoryMessage, from connection: UInt32, isUplinkFull: Bool = false
    ) {
        guard let client = clients[connection] else { return }
        switch message {
        case .holds(let report):
            clients[connection]?.report = report
            if report.address == nil { servers.remove(connection) } else { servers.insert(connection) }
        case .locate(let epoch, let from):
            var answer = state(of: epoch)
            answer.holders = holders(of: answer.epoch, from: from, for: connection, at: client.observed)
            if isUplinkFull, !answer.hasEnded {
                answer.holders?.removeAll { clients[$0.admissionToken.parent.number]?.site != client.site }
                // An empty list would say that nobody serves. The client asks again.
                if answer.holders?.isEmpty == true { return }
            }
            output.append((connection, answer))
        case .holders: break
        }
    }

    /// The messages to send, in order.
    package mutating func takeOutput() -> [(connection: UInt32, message: HoldersMessage)] {
        defer { output.removeAll() }
        return output
    }

    /// How far `wanted` has come: by its source's word, or else by its holders'. Epoch 0 stands for the latest.
    private func state(of wanted: UInt32) -> HoldersMessage {
        let all = servers.flatMap { clients[$0]?.report.holdings ?? [] }
        var epoch = wanted == 0 ? source.epoch : wanted
        if wanted == 0, epoch == 0 || source.hasEnded && !all.contains(where: { $0.epoch == epoch }) {
            epoch = all.max { ($0.began, $0.epoch) < ($1.began, $1.epoch) }?.epoch ?? epoch
        }
        let held = all.filter { $0.epoch == epoch }
        var message = source
        if epoch == source.epoch {
            if let origin, origin.epoch == epoch {
                (message.first, message.ageMilliseconds) = (origin.value.first, origin.value.ageMilliseconds)
            } else if let first = source.first {
                message.first = held.reduce(first) { min($0, $1.first) }
            }
            return message
        }
        (message.epoch, message.first, message.highest) = (epoch, nil, held.map(\.last).max())
        message.hasEnded = source.epoch != 0 || !held.isEmpty && !held.contains(where: \.isLive)
        return message
    }

    /// True if `connection` serves packets that it gets from other holders, and not from the tree.
    private func isFollower(_ connection: UInt32) -> Bool {
        guard servers.contains(connection), let report = clients[connection]?.report else { return false }
        return !report.isSource && report.member == .none
    }

    /// The peers that reach back to `from`, or else furthest, and then the source. Each client gets its own order, and
    /// the same each time: load spreads, and a client keeps its holder. Peers in its own site come first.
    private func holders(of epoch: UInt32, from: Int64, for requester: UInt32, at origin: PeerAddress)
        -> [Holder]
    {
        var found: [(holder: Holder, isSure: Bool, start: Int64, order: UInt64, isInSite: Bool)] = []
        for connection in servers where connection != requester {
            guard let client = clients[connection], let route = client.route(from: origin),
                var holding = client.report.holdings.first(where: { $0.epoch == epoch })
            else { continue }
            // Followers that serve would stall if they followed each other, so each may follow only earlier ones.
            if connection > requester, isFollower(connection), isFollower(requester) {
                holding.isLive = false
            }
            guard holding.isLive || holding.last >= from else { continue }
            let report = client.report
            let admissionToken = AdmissionToken(
                epoch: epoch, parent: MemberID(connection), child: MemberID(requester), stripes: [],
                backupStripes: [], keyPeriod: report.keyPeriod, serial: 0, key: report.key)
            let holder = Holder(
                address: route.address, pin: report.pin, admissionToken: admissionToken, holding: holding,
                isSource: report.isSource)
            let isInSite = client.site != nil && client.site == clients[requester]?.site
            let order = SipKey(low: UInt64(requester), high: 0).derived(for: UInt64(connection)).low
            found.append((holder, route.isSure, max(from, holding.first), order, isInSite))
        }
        found.sort { ($0.start, $0.order) < ($1.start, $1.order) }
        let near = found.filter(\.isInSite).prefix(HoldersMessage.holderLimit / 2)
        let peers = (near + found.filter { peer in !near.contains { $0.order == peer.order } }).filter {
            !$0.holder.isSource
        }
        let doubtful = peers.filter { !$0.isSure }.prefix(HolderDirectory.doubtfulLimit)
        let sure = peers.filter(\.isSure).prefix(HoldersMessage.holderLimit - 1 - doubtful.count)
        let origin = found.filter(\.holder.isSource).prefix(1)
        return sure.map(\.holder) + doubtful.map(\.holder) + origin.map(\.holder)
    }
}

extension HolderDirectory.Client {
    /// Where a client at `origin` finds this one's feed. An address that the holder names itself is given only to its own
    /// network, so that no holder can send others to a third host.
    fileprivate func route(from origin: PeerAddress) -> (address: PeerAddress, isSure: Bool)? {
        guard let reported = report.address else { return nil }
        if reported.isLoopback { return observed.isSameHost(as: origin) ? (reported, true) : nil }
        if observed.isLoopback || reported.isSameHost(as: observed) { return (reported, true) }
        if observed.isSameHost(as: origin), reported.isPrivate { return (reported, true) }
        return (PeerAddress(high: observed.high, low: observed.low, port: reported.port), false)
    }
}
