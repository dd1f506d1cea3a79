import FreshetCore
import FreshetWire
import Testing

struct GossipMessageTests {
    private static func line(nick: String = "ann", text: String = "hi") -> GossipMessage {
        var line = ChatLine(key: Array(1...32), number: 7, time: 0x6000_0000, nick: nick, text: text)
        line.signature = Array(repeating: 0xEE, count: 64)
        return GossipMessage(.line(line, first: 5), ssrc: 0x1020_3040)
    }

    private static func digest(entryCount: Int, peerCount: Int) -> GossipMessage {
        let digest = GossipDigest(
            authors: 1...0xFF,
            entries: Array(repeating: .init(author: 9, highest: 3, held: 6), count: entryCount),
            peers: Array(repeating: PeerAddress(v4: 0xC000_0207, port: 5100), count: peerCount))
        return GossipMessage(.digest(digest), ssrc: 0x1020_3040)
    }

    private func parsed(_ bytes: [UInt8]) -> GossipMessage? {
        Wire(bytes).read { GossipMessage(parsing: $0) }
    }

    @Test("The three messages have the documented layout")
    func vectors() {
        let hello = GossipMessage(.hello, ssrc: 0x1020_3040, group: 3, cookie: 1, echo: 2, isAnswer: true)
        let header = "10203040 46525332 01000000 00000000 0000000000000000 0000000000000000"
        let key = "0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f20"
        let signature = String(repeating: "ee", count: 64)
        let vectors = [
            (hello, "94cc0008 10203040 46525332 01010000 00000003 0000000000000001 0000000000000002"),
            (
                Self.line(),
                "95cc0026 \(header) 00000005 \(key) 00000007 60000000 00030002 616e6e 6869 \(signature) 000000"
            ),
            (
                Self.digest(entryCount: 1, peerCount: 1),
                "96cc0016 \(header) 0000000000000001 00000000000000ff 00010001 0000000000000009 00000003 00000006"
                    + "0000000000000000 0000ffffc0000207 13ec 0000"
            ),
        ]
        for (message, hex) in vectors {
            #expect(Wire(message.bytes) == Wire(hex: hex))
            #expect(parsed(Wire(hex: hex).bytes) == message)
        }
    }

    @Test("The largest messages are read, and one past any limit is not")
    func limits() {
        let (nick, text) = (String(repeating: "n", count: 32), String(repeating: "é", count: 450))
        for message in [Self.line(nick: nick, text: text), Self.digest(entryCount: 64, peerCount: 4)] {
            #expect(parsed(message.bytes) == message)
        }
        let oversized = [
            Self.line(nick: nick + "n"), Self.line(text: text + "x"),
            Self.digest(entryCount: 65, peerCount: 0),
            Self.digest(entryCount: 0, peerCount: 5),
        ]
        for message in oversized { #expect(parsed(message.bytes) == nil) }
        var invalid = Self.line().bytes
        invalid[87] = 0xFF
        #expect(parsed(invalid) == nil)
    }

    @Test("A damaged message is refused, or is written and read again as it was read")
    func mutations() {
        var random = PRNG(seed: 48)
        var acceptedCount = 0
        for message in [Self.line(), Self.digest(entryCount: 2, peerCount: 2)] {
            let wire = Wire(message.bytes)
            for _ in 0..<1500 {
                guard let read = parsed(wire.mutated(&random).bytes) else { continue }
                acceptedCount += 1
                #expect(parsed(read.bytes) == read)
            }
        }
        #expect((100..<2900).contains(acceptedCount))
    }
}
