package import FreshetCore
package import FreshetWire

/// Where a member is, as it tells its coordinator.
package struct HostAddresses: Equatable, Sendable {
    /// Its UDP addresses, the preferred first.
    package var own: [PeerAddress]
    /// The address by which it reaches the coordinator; loopback if that is on its own host.
    package var via: PeerAddress

    /// A member at `own` that reaches its coordinator by `via`.
    package init(own: [PeerAddress], via: PeerAddress) {
        self.own = own
        self.via = via
    }
}

/// How often a member whose address has changed still shows the new one to its children.
struct AddressAnnouncements {
    static let interval = Nanoseconds.milliseconds(150)
    static let count = 10

    var left = 0
    var deadline: Instant?
}

/// Links outlive a change of address at either end.
extension TreeNode {
    /// The host has `addresses` from now on. The coordinator learns them with the next join, the children at once.
    package mutating func move(to addresses: HostAddresses, now: Instant) {
        if addresses.own == configuration.join.addresses, addresses.via == configuration.join.via { return }
        configuration.join.addresses = addresses.own
        configuration.join.via = addresses.via
        announcements = AddressAnnouncements(left: AddressAnnouncements.count, deadline: now)
    }

    /// Sends each child a PATH, whose token shows that the new address is its parent's.
    mutating func announceAddress() {
        guard let due = announcements.deadline, due <= now else { return }
        announcements.left -= 1
        announcements.deadline = announcements.left > 0 ? now + AddressAnnouncements.interval : nil
        for stripe in stripes.indices {
            for child in stripes[stripe].children { tellPath(stripe, to: Int(child)) }
        }
    }

    /// `message` came from an unknown `address`. If it has the token and port of a parent that has fallen silent, that
    /// parent is there now. Returns its link.
    mutating func followParent(_ message: LinkMessage, to address: PeerAddress) -> Int? {
        guard case .path(let token, let path) = message, stripes.indices.contains(Int(path.stripe)) else {
            return nil
        }
        let (link, heard) = (stripes[Int(path.stripe)].parent, stripes[Int(path.stripe)].heard)
        guard link >= 0, now - heard >= configuration.silenceLimit, let former = links[link]?.address,
            former.port == address.port, links[link]?.up?.token == token
        else { return nil }
        linkOfAddress[former] = nil
        linkOfAddress[address] = link
        links[link]?.address = address
        events.append(.linkMoved(link, address))
        return link
    }

    /// A child subscribes from a new address with a newer ticket: it has moved, and its old link holds no slot any more.
    mutating func forgetFormerLink(of ticket: Ticket) {
        for link in links.indices where links[link]?.member == ticket.child {
            guard let former = links[link]?.down?.ticket,
                Int32(bitPattern: ticket.serial &- former.serial) > 0
            else { continue }
            forgetDown(link)
        }
    }
}
