import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct AddressMigrationTests: LoneNodeSuite {
    @Test
    func `a member that has moved shows its children the token for a while, and joins with its new address`()
    {
        var node = node(limit: 1)
        subscribe(2, to: &node, at: .zero)
        _ = node.takeSaid()
        node.move(to: HostAddresses(own: [Self.address(9)], via: Self.address(100)), now: at(10))
        pass(&node, until: at(5_000))
        let paths = node.takeSaid().filter { if case .path(2, _) = $0.message { true } else { false } }
        #expect(paths.count >= 10 && paths.allSatisfy { $0.to == Self.address(2) })
        node.connected(now: at(5_000))
        guard case .join(let join)? = node.nextMessage() else {
            Issue.record("no join")
            return
        }
        #expect(join.addresses == [Self.address(9)] && join.via == Self.address(100))
    }

    @Test func `a child follows its parent to a new address, if the parent is silent and the token is right`()
        throws
    {
        var node = node(limit: 1)
        var assign = AssignMessage()
        assign.stripes = StripeSet(0)
        assign.offers = [
            ParentOffer(
                member: MemberID(2), address: Self.address(2),
                admissionToken: admissionToken(parent: 2, child: 1))
        ]
        node.receive(.assign(assign), now: .zero)
        guard case .subscribe(let requested)? = node.takeSaid().last?.message else {
            throw JSONError("no SUBSCRIBE")
        }
        let (token, link) = (UInt32(truncatingIfNeeded: requested.cookie), node.link(to: Self.address(2)))
        _ = node.note(1_001, from: link, now: .zero)
        let path = StripePath(stripe: 0, epoch: 1, ancestors: AncestorPath())
        var addresses: [PeerAddress?] = []
        for (token, time) in [(token, Int64(20)), (token &+ 1, 150), (token, 160)] {
            hear(.path(token: token, path), from: 7, &node, at: at(time))
            addresses.append(node.address(of: link ?? -1))
        }
        #expect(addresses == [Self.address(2), Self.address(2), Self.address(7)])
    }

    @Test func `a child that has moved takes its own slot again with a newer admission token`() {
        var node = node(limit: 1)
        subscribe(2, to: &node, at: .zero)
        let newer = AdmissionToken(
            epoch: Self.epoch, parent: MemberID(1), child: MemberID(2), stripes: StripeSet(0),
            backupStripes: [],
            keyPeriod: 10, serial: 500, seenAt: Self.address(7), isPortKnown: true, key: Self.key)
        let requested = Subscription(
            cookie: 7, nonce: 7, stripes: StripeSet(0), fromSequence: 1_001, fromKeyframe: false,
            admissionToken: newer)
        hear(.subscribe(requested), from: 7, &node, at: at(100))
        let children = node.forwardLinks(of: 0).map { node.address(of: Int($0)) }
        #expect(children == [Self.address(7)])
    }
}
