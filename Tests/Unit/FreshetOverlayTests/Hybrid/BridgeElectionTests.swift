import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct BridgeElectionTests {
    /// Volunteers on a LAN without loss or delay.
    private struct Lan {
        var members: [(election: BridgeElection, own: BridgeNotice)] = []
        var now = Instant.zero

        mutating func add(_ number: UInt32, depth: Int) {
            var own = BridgeNotice(ssrc: 2, state: .sending, member: MemberID(number))
            own[depthIn: 0] = depth
            members.append((BridgeElection(now: now), own))
        }

        var senders: [UInt32] { members.filter { $0.election.state == .sending }.map(\.own.member.number) }

        mutating func run(_ milliseconds: Int) {
            for _ in 0..<milliseconds / 10 {
                now = now + .milliseconds(10)
                var said: [BridgeNotice] = []
                for index in members.indices {
                    var notice = members[index].own
                    guard let state = members[index].election.advance(own: notice, now: now) else { continue }
                    notice.state = state
                    said.append(notice)
                }
                for notice in said {
                    for index in members.indices where members[index].own.member != notice.member {
                        members[index].election.hear(notice, from: PeerAddress(v4: 1, port: 1), now: now)
                    }
                }
                #expect(senders.count <= 1)
            }
        }
    }

    @Test(
        "The shallowest volunteer wins, only a shallower one unseats it, and a standby follows within 400 ms")
    func succession() {
        var lan = Lan()
        for (number, depth) in [(3, 3), (5, 2), (4, 2)] as [(UInt32, Int)] { lan.add(number, depth: depth) }
        lan.run(420)
        #expect(lan.senders == [4])
        lan.add(1, depth: 2)
        lan.run(1000)
        #expect(lan.senders == [4])
        lan.add(9, depth: 1)
        lan.run(420)
        #expect(lan.senders == [9])
        lan.members.removeLast()
        lan.run(410)
        #expect(lan.senders == [1])
    }

    @Test
    func `a member without a parent forgets a silent bridge, so its deadline does not stay in the past`() {
        var election = BridgeElection(now: .zero)
        let notice = BridgeNotice(ssrc: 2, state: .sending, member: MemberID(7))
        election.hear(notice, from: PeerAddress(v4: 1, port: 1), now: .zero)
        _ = election.suspend(now: .zero + BridgeElection.timeout)
        #expect(election.bridge == nil && election.nextDeadline == nil)
    }
}
