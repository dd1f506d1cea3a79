import FreshetCore
import FreshetWire

/// What the parts of a ``TreeNode`` share: its stripes and links, the stream, and the outbox. It decides nothing.
struct TreeNodeState: ~Copyable {
    // Every packet uses the fields up to the tally's first two. They must fit in `TreeNode.packetPathByteCount`.
    var now: Instant
    /// Stripes, without the FEC stripe.
    private(set) var stripeCount = 1
    var stripes = [TreeStripe()]
    var links = LinkTable()
    var received: ReceivedPackets
    let isSource: Bool
    var outbox = TreeOutbox()
    var tally = TreeTally()

    var end = EndOfStream()
    /// When a link next needs a retry, a PING or a timeout check.
    var linkDeadline: Instant?
    var position = StreamPosition()
    var membership = TreeMembership()
    var congestion = CongestionReport()
    var receivedFEC = ReceivedWindow(packetCount: 1_024)
    var configuration: TreeNodeConfiguration
    var random: PRNG
    private let inPlace = InPlace()

    init(configuration: TreeNodeConfiguration, random: PRNG, now: Instant) {
        self.configuration = configuration
        self.random = random
        self.now = now
        isSource = configuration.join.role == .source
        received = ReceivedPackets(windowPacketCount: configuration.windowPacketCount)
    }

    /// The last stripe carries FEC.
    var hasFECStripe: Bool { stripes.count > stripeCount }

    /// The highest sequence number, for neighbours and the coordinator; 0 if unknown.
    var advertisedSequence: Int64 { received.window.highest ?? position.known ?? 0 }

    /// Starts again with other stripes. All links must be closed.
    mutating func resetStripes(count: Int, hasFEC: Bool) {
        stripeCount = count
        stripes = Array(repeating: TreeStripe(), count: count + (hasFEC ? 1 : 0))
    }

    func parent(of stripe: Int) -> MemberID {
        stripes.indices.contains(stripe) ? links.member(of: stripes[stripe].parent) ?? .none : .none
    }

    /// True if `link` leads to a parent or backup in this member's site.
    func isInSite(_ link: Int) -> Bool { links[checking: link]?.up?.isInSite == true }

    /// True if the parent of some stripe is outside this member's site.
    var isEntry: Bool {
        stripes.indices.contains { stripes[$0].parent >= 0 && !isInSite(stripes[$0].parent) }
    }

    /// True if `link` is the parent, the candidate or a warm backup of any stripe.
    func isUpstream(_ link: Int) -> Bool { stripes.indices.contains { stripes[$0].uses(link) } }

    /// The link to `address`, opened if necessary; `nil` at the link limit.
    mutating func openLink(to address: PeerAddress, member: MemberID) -> Int? {
        guard let link = links.link(to: address) else {
            return links.count < configuration.linkLimit ? links.open(to: address, member, &outbox) : nil
        }
        if member != .none { setMember(member, of: link) }
        return link
    }

    /// A new member at an old address numbers its PATHs from the start.
    mutating func setMember(_ member: MemberID, of link: Int) {
        if links[link]?.member == member { return }
        links.entries[link]?.member = member
        for stripe in stripes.indices where stripes[stripe].parent == link {
            stripes[stripe].ancestry.forgetParentVersion()
        }
    }

    mutating func checkLinks(by deadline: Instant?) { linkDeadline = earliest(linkDeadline, deadline) }

    mutating func send(_ message: LinkMessage, to address: PeerAddress) {
        outbox.send(message, to: address, limit: configuration.transmitLimit)
    }

    mutating func send(_ message: LinkMessage, on link: Int) {
        if let address = links[link]?.address { send(message, to: address) }
    }

    /// Counts a message that is invalid or unexpected.
    mutating func reject() { tally.rejectedCount += 1 }

    @inline(__always)
    func prefetchTables(for expectation: Expectation) {
        switch expectation {
        case .packet(let sequence, let stripe):
            ArrayPlace(stripes).prefetch(from: stripe, byteCount: TreeStripe.packetPathByteCount)
            received.window.prefetch(sequence)
        case .datagram, .deadline:
            ArrayPlace(stripes).prefetch(byteCount: TreeStripe.packetPathByteCount)
            links.storage.prefetch(byteCount: 1)
        }
    }

    @inline(__always)
    func prefetchEntries(for expectation: Expectation) {
        switch expectation {
        case .packet(_, let stripe):
            if stripe < stripes.count { ArrayPlace(stripes[stripe].children).prefetch() }
        case .deadline: ArrayPlace(stripes[0].children).prefetch()
        case .datagram:
            ArrayPlace(stripes[0].children).prefetch()
            outbox.prefetch()
        }
    }
}
