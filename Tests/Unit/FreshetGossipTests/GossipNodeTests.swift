import FreshetCore
import FreshetGossip
import FreshetWire
import Testing

struct GossipNodeTests {
    enum Network: CaseIterable { case multicast, unicast, blockedMulticast, mixed }

    @Test(
        "Ten members at 10 % loss show every line once, in each author's order", arguments: Network.allCases)
    func everyLine(network: Network) {
        var room = ChatRoom()
        room.lossPercent = 10
        room.carriesMulticast = network != .blockedMulticast
        for member in 0..<10 {
            let hasGroup = network == .mixed ? member < 5 : network != .unicast
            room.add(hasGroup: hasGroup, seeds: hasGroup && room.carriesMulticast ? [] : [0])
            room.say(member, 1...25)
        }
        room.run(seconds: 9) { $0.shown.allSatisfy { $0.count >= 250 } }
        room.run(seconds: 1)
        for member in 0..<10 {
            #expect(room.shown[member].count == 250)
            for author in 0..<10 { #expect(room.numbers(of: author, at: member) == Array(1...25)) }
            #expect(room.nodes[member].unconfirmedCount == 0)
        }
    }

    @Test("Without loss a line is multicast once; a client's line is multicast by the server")
    func multicastOnce() {
        var room = ChatRoom()
        room.add(hasGroup: true, role: .server)
        room.add(hasGroup: true)
        room.add(hasGroup: true, role: .client, seeds: [0])
        room.run(seconds: 3)
        room.say(1, 1...1)
        room.run(seconds: 1)
        #expect(room.lineSenders(toGroup: true) == [1] && room.lineSenders(toGroup: false).isEmpty)
        room.say(2, 1...1)
        room.run(seconds: 1)
        #expect(room.lineSenders(toGroup: true) == [1, 0])
        #expect(!room.sent.contains { $0.member == 2 && $0.outgoing.address == nil })
        #expect(room.shown.allSatisfy { $0 == ["1 1", "2 1"] })
    }

    @Test("A late joiner gets the last 100 lines, though their author has left, and is told of the others")
    func lateJoiner() {
        var room = ChatRoom()
        room.add()
        room.add(seeds: [0])
        room.say(0, 1...130)
        room.run(seconds: 60)
        room.cutOff = [0]
        room.add(seeds: [1])
        room.run(seconds: 5)
        #expect(room.numbers(of: 0, at: 1) == Array(1...130))
        #expect(room.shown[2].first == "missed 30" && room.numbers(of: 0, at: 2) == Array(31...130))
    }

    @Test("After a long outage, members find each other without their seed, and catch up")
    func outage() {
        var room = ChatRoom()
        for _ in 0..<3 { room.add(seeds: [0]) }
        room.say(1, 1...1)
        room.run(seconds: 3)
        room.cutOff = [0, 2]
        room.say(1, 2...150)
        room.run(seconds: 100)
        #expect(room.nodes[1].peerCount == 0 && room.nodes[1].unconfirmedCount == 149)
        room.cutOff = [0]
        room.run(seconds: 6)
        #expect(room.numbers(of: 1, at: 2) == Array(1...150))
    }

    @Test("An author sends 20 lines at once and then five a second; a long text is split between characters")
    func pace() {
        var room = ChatRoom()
        room.add()
        room.nodes[0].say("a" + String(repeating: "é", count: 500), time: 0, now: room.now)
        room.say(0, 1...100)
        room.run(seconds: 2)
        #expect(room.shown[0].count == 30 && room.shown[0].prefix(2).map(\.utf8.count) == [899, 102])
    }

    @Test("A new member sends every second digest to its seed, and later takes its peers in turn")
    func joining() {
        var room = ChatRoom()
        for _ in 0..<9 { room.add(seeds: [0]) }
        func seedDigestCount(seconds: Double) -> Int {
            let start = room.sent.count
            room.run(seconds: seconds)
            return room.sent[start...].count { member, outgoing in
                guard case .digest = outgoing.message.body, !outgoing.message.isAnswer else { return false }
                return member == 8 && outgoing.address == ChatRoom.address(0)
            }
        }
        #expect(seedDigestCount(seconds: 9) >= 16)
        #expect(seedDigestCount(seconds: 4) == 2)
    }

    @Test("A member keeps 32 peers, and news reaches a room that is larger")
    func boundedView() {
        var room = ChatRoom()
        for _ in 0..<40 { room.add(seeds: [0]) }
        room.run(seconds: 1)
        room.say(7, 1...1)
        room.run(seconds: 2)
        #expect(room.nodes.map(\.peerCount).max() == 32 && room.shown.allSatisfy { $0 == ["7 1"] })
    }
}
