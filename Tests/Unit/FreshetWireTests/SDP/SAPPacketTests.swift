import FreshetCore
import FreshetWire
import Testing

struct SAPPacketTests {
    private let text = Array("v=0\r\ns=News\r\nc=IN IP4 239.1.1.1/4\r\nm=video 1234 udp mpeg\r\n".utf8)

    private func parsed(_ hex: String, _ rest: [UInt8]) -> SAPPacket? {
        Wire(Wire(hex: hex).bytes + rest).read { SAPPacket(parsing: $0) }
    }

    @Test("A packet has the layout of RFC 2974, with or without payload type and authentication data")
    func vectors() {
        var packet = SAPPacket(hash: 0x1234, origin: [192, 0, 2, 7], payload: text)
        let typed = Array("application/sdp\0".utf8) + text
        #expect(packet.bytes == Wire(hex: "20001234 c0000207").bytes + typed)
        #expect(parsed("20001234 c0000207", typed) == packet)
        #expect(parsed("20011234 c0000207 aabbccdd", text) == packet)
        packet.isDeletion = true
        packet.origin = Array(1...16)
        #expect(packet.bytes.first == 0x34)
        #expect(parsed("", packet.bytes) == packet)
    }

    @Test("Encrypted, compressed, foreign, short and oversized packets are refused")
    func refused() {
        for header in ["22001234 c0000207", "21001234 c0000207", "40001234 c0000207", "20ff1234 c0000207"] {
            #expect(parsed(header, text) == nil)
        }
        #expect(parsed("20001234 c0000207", Array("text/html\0".utf8) + text) == nil)
        #expect(parsed("20001234 c000", []) == nil)
        #expect(parsed("20001234 c0000207", text + Array(repeating: 10, count: 4096)) == nil)
    }

    @Test(
        "A stream is announced to the group of its scope",
        arguments: [
            ("239.255.1.1", "239.255.255.255"), ("239.77.1.1", "239.195.255.255"),
            ("232.1.1.1", "224.2.127.254"),
            ("192.0.2.7", "239.255.255.255"), ("[ff15::7]", "[ff05::2:7ffe]"),
            ("[ff3e::7]", "[ff0e::2:7ffe]"),
            ("[ff14::7]", "[ff02::2:7ffe]"),
        ])
    func scope(destination: String, expected: String) throws {
        let group = SAPPacket.group(for: try #require(PeerAddress(destination + ":5004")))
        #expect(group == PeerAddress(expected + ":9875") && SAPPacket.groups.contains(group))
    }

    @Test("Raw UDP and trees are read from announcements, and not from SDP files")
    func transports() throws {
        var description = SessionDescription(name: "a", origin: "192.0.2.7", address: "239.1.1.1", port: 1234)
        description.freshetURL = "freshet://192.0.2.7:7400/show"
        for transport in [SessionDescription.Transport.rtp, .udp, .tree] {
            description.transport = transport
            #expect(SessionDescription(announced: Array(description.text.utf8)) == description)
            #expect((SessionDescription(parsing: description.text) != nil) == (transport == .rtp))
        }
    }

    @Test("A damaged announcement is refused, or is written and read again as it was read")
    func mutations() {
        var random = PRNG(seed: 48)
        let wire = Wire(SAPPacket(hash: 1, origin: [192, 0, 2, 7], payload: text).bytes)
        var describedCount = 0
        for _ in 0..<2000 {
            guard let packet = parsed("", wire.mutated(&random).bytes) else { continue }
            #expect(parsed("", packet.bytes) == packet)
            if SessionDescription(announced: packet.payload) != nil { describedCount += 1 }
        }
        #expect((20..<1900).contains(describedCount))
    }
}
