import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

/// A coordinator at 10.1.0.1 and 10.2.0.1, with members on both networks.
@Suite struct MemberNetworksTests {
    private let bench = CoordinatorBench()

    private func join(
        _ role: JoinMessage.Role = .viewer, at hosts: String..., via: String, children: UInt32 = 4,
        _ change: (inout JoinMessage) -> Void = { _ in }
    ) -> UInt32 {
        var message = JoinMessage()
        message.stream = "show"
        message.role = role
        message.childLimit = children
        message.forwards = children > 0
        message.addresses = hosts.map { PeerAddress($0 + ":5000")! }
        message.via = PeerAddress(via + ":7400")
        if role == .source { message.epoch = 0xABC0 }
        change(&message)
        bench.next += 1
        bench.say(.join(message), bench.next, from: message.addresses[0])
        return bench.next
    }

    /// The addresses of the parent that `connection` was offered last, in the order of trying.
    private func offered(_ connection: UInt32) -> [String] {
        var found: ParentOffer?
        for message in bench.take(connection) {
            switch message {
            case .assign(let assign), .regraft(let assign): found = assign.offers.first
            default: break
            }
        }
        return [found?.inside, found?.address].compactMap { $0?.description }
    }

    @Test func `a parent on the coordinator's host is offered where the child reached the coordinator`() {
        _ = join(.source, at: "10.1.0.1", "10.2.0.1", via: "127.0.0.1")
        #expect(offered(join(at: "10.1.0.2", via: "10.1.0.1", children: 0)) == ["10.1.0.1:5000"])
        let forwarded = join(at: "198.51.100.4", via: "203.0.113.9", children: 0)
        #expect(offered(forwarded) == ["203.0.113.9:5000", "10.1.0.1:5000"])
    }

    @Test func `another parent is offered at its address nearest to the child's`() {
        _ = join(.source, at: "10.1.0.5", "172.17.0.1", "10.2.0.5", via: "10.1.0.1")
        #expect(
            offered(join(at: "10.2.7.2", via: "10.2.0.1", children: 0)) == ["10.2.0.5:5000", "10.1.0.5:5000"])
        #expect(offered(join(at: "172.200.0.2", via: "10.1.0.1", children: 0)) == ["10.1.0.5:5000"])
    }

    @Test func `each network gets a branch, though the first has taken all of the source's slots`() {
        let source = join(.source, at: "10.1.0.1", via: "127.0.0.1", children: 2)
        let networks = [1, 2].map { net in (2...6).map { join(at: "10.\(net).0.\($0)", via: "10.\(net).0.1") }
        }
        for members in networks {
            let reachable = ([source] + members).map(bench.member)
            #expect(members.allSatisfy { bench.parent($0).map(reachable.contains) ?? false })
        }
    }

    @Test func `a member with no slot on its own network tries another`() {
        _ = join(.source, at: "10.1.0.1", via: "127.0.0.1", children: 1)
        let first = join(at: "10.1.0.2", via: "10.1.0.1")
        #expect(bench.parent(join(at: "10.2.0.2", via: "10.2.0.1")) == bench.member(first))
    }

    @Test func `children are told when their parent comes back at another address`() throws {
        let source = join(.source, at: "10.1.0.5", via: "10.1.0.1")
        let viewer = join(at: "10.1.0.2", via: "10.1.0.1")
        guard case .welcome(let welcome)? = bench.take(source).first else { throw JSONError("no welcome") }
        _ = join(.source, at: "10.1.0.77", via: "10.1.0.1") {
            $0.resuming = welcome.member
            $0.proof = JoinMessage.proof(of: welcome.member, under: welcome.admissionKey)
        }
        #expect(offered(viewer) == ["10.1.0.77:5000"])
    }
}
