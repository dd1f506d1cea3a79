import FreshetNet
import Testing

@Suite struct PacketCaptureTests {
    private static let udp: [UInt8] = [0x0F, 0xA0, 0x13, 0x8C, 0x05, 0x38, 0, 0]

    private func ipv4(next: UInt8 = 17, fragment: [UInt8] = [0x40, 0], _ body: [UInt8] = udp) -> [UInt8] {
        let start: [UInt8] = [0x45, 0, 0x05, 0x4C, 0, 0]
        return start + fragment + [4, next, 0, 0, 192, 0, 2, 1, 239, 1, 1, 1] + body
    }

    private func ipv6(next: UInt8, _ body: [UInt8]) -> [UInt8] {
        let addresses = ["2001:db8::1", "ff15::7"].flatMap { SocketAddress($0, port: 0)!.ipBytes }
        let start: [UInt8] = [0x60, 0, 0, 0, 0x04, 0xD8, next, 9]
        return start + addresses + body
    }

    @Test func `datagrams, first fragments and queries are read in both families`() throws {
        let whole = try #require(CapturedPacket(ipv4()))
        #expect(whole.kind == .datagram && whole.ttl == 4 && whole.byteCount == 1356)
        #expect("\(whole.source) \(whole.destination)" == "192.0.2.1:0 239.1.1.1:5004")
        #expect(CapturedPacket(ipv4(fragment: [0x20, 0]))?.kind == .firstFragment)
        #expect(CapturedPacket(ipv4(next: 2, [0x11, 100, 0, 0, 0, 0, 0, 0]))?.kind == .query)
        let part = try #require(CapturedPacket(ipv6(next: 44, [17, 0, 0, 1, 0, 0, 0, 5] + Self.udp)))
        #expect(part.kind == .firstFragment && part.ttl == 9 && part.byteCount == 1280)
        #expect("\(part.source) \(part.destination)" == "[2001:db8::1]:0 [ff15::7]:5004")
        #expect(
            CapturedPacket(ipv6(next: 0, [58, 0, 5, 2, 0, 0, 1, 0, 130, 0, 0, 0, 0, 0, 0, 0]))?.kind == .query
        )
    }

    @Test func `the payload ends with the IP packet`() {
        var bytes = ipv4(Self.udp + [1, 2, 0, 0])
        bytes.replaceSubrange(2..<4, with: [0, 30])
        #expect(CapturedPacket(bytes)?.payload == [1, 2])
    }

    @Test func `later fragments, membership reports, TCP and packets cut short are left out`() {
        let others = [ipv4(fragment: [0, 0x80]), ipv4(next: 2, [0x22, 0, 0, 0, 0, 0, 0, 0]), ipv4(next: 6)]
        let cut = [ipv4(), ipv6(next: 44, [17, 0, 0, 1, 0, 0, 0, 5] + Self.udp)].flatMap { bytes in
            bytes.indices.map { Array(bytes[..<$0]) }
        }
        #expect((others + cut).allSatisfy { CapturedPacket($0) == nil })
    }
}
