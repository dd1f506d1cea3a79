import FreshetWire
import Testing

@Suite struct TransportStreamProbeTests {
    private func stream(_ count: Int) -> Wire {
        Wire((0..<count).flatMap { _ in TSPacketTests.packet("47 01 00 10").bytes })
    }

    @Test func knowsStreamsOfAnyLength() {
        for count in [1, 2, 5, 7, 20] {
            #expect(stream(count).read { isTransportStream($0) })
        }
        #expect(Wire(stream(3).bytes + [0x47, 1]).read { isTransportStream($0) })
    }

    @Test func refusesAnythingElse() {
        #expect(!Wire([]).read { isTransportStream($0) })
        #expect(!Wire(Array(stream(1).bytes.prefix(187))).read { isTransportStream($0) })
        #expect(!Wire(stream(3).bytes + [0x48]).read { isTransportStream($0) })
        var late = stream(5)
        late.bytes[4 * 188] = 0
        #expect(!late.read { isTransportStream($0) })
    }

    @Test func `fewer than five packets must be the whole input`() {
        #expect(TransportStreamProbe.firstPacket(in: stream(5).bytes + [1], isWhole: false) == 0)
        #expect(TransportStreamProbe.firstPacket(in: stream(4).bytes, isWhole: true) == 0)
        #expect(TransportStreamProbe.firstPacket(in: stream(4).bytes, isWhole: false) == nil)
        #expect(TransportStreamProbe.firstPacket(in: stream(4).bytes + [0x47], isWhole: true) == nil)
        #expect(TransportStreamProbe.firstPacket(in: [], isWhole: true) == nil)
    }

    @Test func `ten whole packets must follow other bytes`() {
        let bytes = [1, 2, 3] + stream(10).bytes
        #expect(TransportStreamProbe.firstPacket(in: bytes, isWhole: true) == 3)
        #expect(TransportStreamProbe.firstPacket(in: bytes.dropLast(), isWhole: true) == nil)
    }

    @Test(arguments: [(4, 0), (0, 16)])
    func `it finds packets with other bytes between them`(before: Int, after: Int) throws {
        let unit =
            [UInt8](repeating: 0, count: before) + stream(1).bytes + [UInt8](repeating: 0, count: after)
        let found = try #require(TransportStreamProbe.spacedPackets(in: (0..<11).flatMap { _ in unit }))
        #expect(found.first == before && found.distance == unit.count)
        #expect(TransportStreamProbe.spacedPackets(in: stream(16).bytes) == nil)
    }
}
