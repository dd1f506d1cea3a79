import FreshetCore
import FreshetGossip
import FreshetWire
import Testing

struct GossipNodeHostileTests {
    private var room = ChatRoom()
    private let stranger = ChatRoom.address(99)
    private let author = ChatRoom.Signer(99)

    init() { room.add(hasGroup: true) }

    private mutating func hear(_ message: GossipMessage) {
        room.nodes[0].receiveFromGroup(message, from: stranger, now: room.now)
    }

    /// The cookie that the member gives to the stranger.
    private mutating func cookie() throws -> UInt64 {
        room.nodes[0].receive(GossipMessage(.hello, ssrc: 1), from: stranger, now: room.now)
        return try #require(room.nodes[0].takeOutgoing().last).message.cookie
    }

    @Test("A forged line does not take the place of the real one, and a repeated one is shown once")
    mutating func forgery() {
        hear(author.message(1, text: "forged"))
        for _ in 0..<2 { hear(author.message(1)) }
        room.run(seconds: 0.1)
        #expect(room.shown[0] == ["x 1"] && room.nodes[0].drops.forgedCount == 1)
    }

    @Test("An address that has not returned its own cookie gets only HELLO, and its lines are not taken")
    mutating func cookies() throws {
        room.say(0, 1...5)
        let other = ChatRoom.address(98)
        let cookie = try cookie()
        var digest = GossipMessage(.digest(GossipDigest(entries: [])), ssrc: 1, echo: cookie)
        for message in [digest, author.message(1)] {
            room.nodes[0].receive(message, from: other, now: room.now)
        }
        hear(digest)
        room.run(seconds: 40)
        // The stranger's cookie has expired.
        room.nodes[0].receive(digest, from: stranger, now: room.now)
        room.run(seconds: 0.1)
        let unicast = room.sent.map(\.outgoing).filter { $0.address != nil }
        #expect(unicast.count == 4 && unicast.allSatisfy { $0.message.body == .hello })
        #expect(room.numbers(of: "x", at: 0).isEmpty)
        digest.echo = try self.cookie()
        room.nodes[0].receive(digest, from: stranger, now: room.now)
        #expect(room.nodes[0].takeOutgoing().count == 6)
    }

    @Test(
        "A peer cannot make a member greet a group, a broadcast address or its loopback",
        arguments: ["224.0.0.1:5100", "255.255.255.255:5100", "127.0.0.1:5100", "0.0.0.0:5100", "10.0.0.5:0"])
    mutating func namedAddresses(text: String) throws {
        let (bad, good) = (try #require(PeerAddress(text)), ChatRoom.address(5))
        let digest = GossipDigest(entries: [], peers: [good, bad])
        let message = GossipMessage(.digest(digest), ssrc: 1, echo: try cookie())
        room.nodes[0].receive(message, from: stranger, now: room.now)
        room.run(seconds: 1)
        #expect(Set(room.sent.compactMap(\.outgoing.address)) == [stranger, good])
    }

    @Test("A gap is given up after ten seconds and reported, up to the highest number")
    mutating func gap() {
        for number in [1, 4, 3, UInt32.max] { hear(author.message(number)) }
        room.run(seconds: 9.5)
        #expect(room.shown[0] == ["x 1"] && room.nodes[0].hasGap)
        room.run(seconds: 1)
        #expect(room.shown[0] == ["x 1", "missed 1", "x 3", "x 4"])
        hear(author.message(2))
        room.nodes[0].finish()
        room.run(seconds: 1)
        #expect(room.shown[0].dropFirst(4) == ["missed \(UInt32.max - 5)", "x \(UInt32.max)"])
    }

    @Test("An author that floods is cut to its rate")
    mutating func flood() {
        for number in 1...300 as ClosedRange<UInt32> { hear(author.message(number)) }
        room.run(seconds: 0.1)
        #expect(room.shown[0].count == 256 && room.nodes[0].drops.excessCount == 44)
    }

    @Test("Only 1024 lines are kept, and an older one is not shown again")
    mutating func boundedHistory() throws {
        let authors = (100..<105).map(ChatRoom.Signer.init)
        hear(author.message(1))
        for other in authors { for number in 1...205 as ClosedRange<UInt32> { hear(other.message(number)) } }
        hear(author.message(1))
        room.run(seconds: 0.1)
        #expect(room.shown[0].count == 1026)
        let message = GossipMessage(.digest(GossipDigest(entries: [])), ssrc: 1, echo: try cookie())
        room.nodes[0].receive(message, from: stranger, now: room.now)
        let numbers = room.nodes[0].takeOutgoing().compactMap {
            if case .line(let line, _) = $0.message.body { line.number } else { nil }
        }
        #expect(numbers == Array(2...9))
    }

    @Test("Lines of more authors than one digest holds are all repaired")
    mutating func manyAuthors() {
        for number in 100..<200 { hear(ChatRoom.Signer(number).message(1)) }
        room.add(seeds: [0])
        room.run(seconds: 10) { $0.shown[1].count == 100 }
        #expect(room.shown[1].count == 100)
    }
}
