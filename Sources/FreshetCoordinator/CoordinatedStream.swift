package import FreshetCore
package import FreshetWire

/// One stream at a coordinator: its tree, its directory of caches, and the connections of both.
package final class CoordinatedStream {
    /// The stream's name.
    package let name: String
    /// The rendition that it is of a stream, and that stream's name.
    package let rendition: Rendition, baseName: String
    /// Who forwards to whom.
    package var coordinator: Coordinator
    /// Who holds which of its packets.
    package private(set) var directory: HolderDirectory
    /// Connections of this stream.
    package private(set) var connections: Set<UInt32> = []
    /// How many members have come from another rendition.
    package private(set) var switchCount = 0
    /// Since when nobody is in.
    package var emptySince: Instant?
    /// The address that this coordinator advertises, where there are several.
    package var coordinatorAddress: String?
    /// The member at each connection of a viewer or relay, and how many connections each of them has.
    private var viewers: [UInt32: MemberID] = [:]
    private var connectionCounts: [MemberID: Int] = [:]

    /// A stream without connections.
    package init(name: String, _ coordinator: consuming Coordinator) {
        self.name = name
        (baseName, rendition) = Rendition.split(tree: name)
        directory = HolderDirectory(awaitsNext: coordinator.configuration.awaitsNextStream)
        self.coordinator = coordinator
    }

    /// True when nobody would miss it.
    package var isEmpty: Bool { coordinator.isDeserted && connections.isEmpty }

    /// Viewers and relays that are connected, in the tree or not.
    package var viewerCount: Int { connectionCounts.count }

    /// Takes a `join` that has passed the access check. `observed` is the client's address.
    /// - Returns: The `welcome` for a client of the directory, to be sent before ``takeDirectoryOutput(now:)``.
    package func admit(_ join: JoinMessage, on connection: UInt32, observed: PeerAddress, now: Instant)
        -> WelcomeMessage?
    {
        connections.insert(connection)
        guard let role = join.idle else {
            if join.role == .source { directory.noteSource(join) }
            if join.isSwitching { switchCount += 1 }
            // Who is on this host knows better than we by which address others reach it.
            let isHere = observed.isLoopback && !join.addresses.isEmpty
            coordinator.receive(
                .join(join), from: connection,
                observed: isHere ? PeerAddress(high: 0, low: 0, port: 0) : observed,
                now: now)
            if join.role == .viewer || join.role == .relay, let member = coordinator.member(on: connection) {
                noteViewer(member, on: connection)
            }
            return nil
        }
        let credential = coordinator.credential(for: join)
        if role == .viewer { noteViewer(credential.member, on: connection) }
        followTree(now: now)
        directory.admit(
            connection, from: observed, site: SiteID(join, at: observed).map(coordinator.tree.sites.resolve))
        var welcome = WelcomeMessage()
        (welcome.member, welcome.admissionKey, welcome.features) = (credential.member, credential.key, .cache)
        welcome.reportMilliseconds = UInt32(DirectoryMessage.keepaliveInterval.count / 1_000_000)
        return welcome
    }

    /// The service's sites have changed. `site` gives that of an address.
    package func renameSites(by site: (PeerAddress) -> SiteID, now: Instant) {
        coordinator.tree.now = max(coordinator.tree.now, now)
        SiteNaming.rename(by: site, in: &coordinator.tree)
    }

    private func noteViewer(_ member: MemberID, on connection: UInt32) {
        viewers[connection] = member
        connectionCounts[member, default: 0] += 1
    }

    /// Takes a message of a client of the directory.
    package func receive(_ message: DirectoryMessage, from connection: UInt32, now: Instant) {
        followTree(now: now)
        let isFull =
            directory.clients[connection]?.site.map { coordinator.isCongested($0, now: now) } ?? false
        directory.receive(message, from: connection, isUplinkFull: isFull)
    }

    /// `connection` has closed.
    package func disconnected(_ connection: UInt32, now: Instant) {
        connections.remove(connection)
        if let member = viewers.removeValue(forKey: connection), let count = connectionCounts[member] {
            connectionCounts[member] = count > 1 ? count - 1 : nil
        }
        directory.remove(connection)
        coordinator.disconnected(connection, now: now)
    }

    /// What the directory has to send, in order.
    package func takeDirectoryOutput(now: Instant) -> [(connection: UInt32, message: HoldersMessage)] {
        followTree(now: now)
        return directory.takeOutput()
    }

    private func followTree(now: Instant) {
        directory.note(coordinator.beginning?.origin(now: now), of: coordinator.epoch)
        directory.follow(
            epoch: coordinator.epoch, highest: coordinator.highestSequence, hasEnded: coordinator.hasEnded)
    }
}
