import FreshetCore
import FreshetWire

/// A member's neighbours, by link number and by address.
struct LinkTable {
    /// Links are changed here in place, since a mutating subscript would copy or allocate. Only this type opens, closes and
    /// moves them.
    var entries: [TreeLink?] = []
    private var free: [Int] = []
    private var byAddress: [PeerAddress: Int] = [:]

    /// Open links.
    var count: Int { entries.count - free.count }
    /// All link numbers, free ones included.
    var indices: Range<Int> { entries.indices }
    var storage: ArrayPlace<TreeLink?> { ArrayPlace(entries) }

    subscript(link: Int) -> TreeLink? {
        @inline(__always) get { entries[link] }
    }

    /// `nil` also for a number that is out of range.
    subscript(checking link: Int) -> TreeLink? {
        @inline(__always) get { entries.indices.contains(link) ? entries[link] : nil }
    }

    func member(of link: Int) -> MemberID? { indices.contains(link) ? self[link]?.member : nil }

    /// The smoothed RTT; `nil` before the first sample.
    func roundTrip(of link: Int) -> Nanoseconds? {
        guard indices.contains(link), let trip = self[link]?.roundTripMicroseconds, trip > 0 else {
            return nil
        }
        return .microseconds(Int64(trip))
    }

    func link(to address: PeerAddress) -> Int? { byAddress[address] }

    /// The link to an offered parent, by its private or its public address.
    func link(to offer: ParentOffer) -> Int? {
        if let inside = offer.inside, let link = byAddress[inside], self[link]?.member == offer.member {
            return link
        }
        return byAddress[offer.address]
    }

    /// The link to a child that the coordinator names.
    func link(to child: ForwardMessage) -> Int? {
        child.inside.flatMap { byAddress[$0] } ?? byAddress[child.address] ?? link(toChild: child.child)
    }

    /// Behind a symmetric NAT, a child's port is not the one that the coordinator knows.
    func link(toChild member: MemberID) -> Int? {
        indices.first { self[$0]?.member == member && self[$0]?.down != nil }
    }

    /// The link by which `member` is a child, or else any other to it.
    func link(toMember member: MemberID) -> Int? {
        link(toChild: member) ?? indices.first { self[$0]?.member == member }
    }

    mutating func open(to address: PeerAddress, _ member: MemberID, _ outbox: inout TreeOutbox) -> Int {
        let link = free.popLast() ?? entries.count
        if link == entries.count { entries.append(nil) }
        entries[link] = TreeLink(address: address, member: member)
        byAddress[address] = link
        outbox.post(.linkOpened(link, address, member))
        return link
    }

    /// Closes `link` if neither direction is in use.
    mutating func closeIfIdle(_ link: Int, _ outbox: inout TreeOutbox) {
        guard let closed = entries[link], closed.isIdle else { return }
        forgetPrivateAddress(of: link)
        entries[link] = nil
        byAddress[closed.address] = nil
        free.append(link)
        outbox.post(.linkClosed(link))
    }

    mutating func move(_ link: Int, to address: PeerAddress, _ outbox: inout TreeOutbox) {
        guard let former = entries[link]?.address else { return }
        byAddress[former] = nil
        byAddress[address] = link
        entries[link]?.address = address
        outbox.post(.linkMoved(link, address))
    }

    // MARK: Neighbours behind the same NAT

    /// Adds a private address to a new link, unless another link has it.
    mutating func addPrivateAddress(_ address: PeerAddress, to link: Int) {
        guard entries[link]?.isIdle == true, byAddress[address] == nil else { return }
        entries[link]?.privateAddress = address
        byAddress[address] = link
    }

    /// The neighbour has proved that it is at `address`, one of its two. The other is forgotten.
    mutating func confirm(_ address: PeerAddress, of link: Int, _ outbox: inout TreeOutbox) {
        let isPrivate = entries[link]?.privateAddress == address
        forgetPrivateAddress(of: link)
        if isPrivate { move(link, to: address, &outbox) }
    }

    private mutating func forgetPrivateAddress(of link: Int) {
        guard let address = entries[link]?.privateAddress else { return }
        byAddress[address] = nil
        entries[link]?.privateAddress = nil
    }
}
