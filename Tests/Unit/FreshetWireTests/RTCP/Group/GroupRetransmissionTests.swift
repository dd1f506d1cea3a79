import FreshetCore
import FreshetWire
import Testing

@Suite struct GroupRetransmissionTests {
    private let packet = Wire(hex: "80210005 00000064 00000003 47")
    private let layout = Wire(
        hex: "80C90001 00000007 91CC0007 00000007 46525332 0100000D 80210005 00000064 00000003 47000000")

    private func write(_ packet: Wire, space: Int) -> Wire? {
        var length: Int?
        let wire = Wire(byteCount: space) { bytes in
            length = GroupRetransmission.write(packet.bytes.span.bytes, from: 7, into: &bytes)
        }
        return length.map { Wire(Array(wire.bytes[..<$0])) }
    }

    private func read(_ datagram: Wire) -> Wire? {
        datagram.read { bytes in
            guard let packet = GroupRetransmission.packet(in: bytes) else { return nil }
            return Wire(packet.array)
        }
    }

    @Test func vector() {
        #expect(write(packet, space: 40) == layout)
        #expect(write(packet, space: 39) == nil)
        #expect(read(layout) == packet)
    }

    @Test(arguments: [12, 13, 14, 15, 1328])
    func roundTrip(byteCount: Int) throws {
        let packet = Wire((0..<byteCount).map { UInt8(truncatingIfNeeded: $0) })
        let datagram = try #require(write(packet, space: byteCount + GroupRetransmission.overheadByteCount))
        #expect(read(datagram) == packet)
    }

    @Test func aLengthBeyondTheDatagramIsRefused() {
        var long = layout
        long.bytes[23] = 17
        #expect(read(long) == nil)
        #expect(read(packet) == nil)
    }

    @Test func damagedDatagramsAreReadWithinTheirBounds() {
        var random = PRNG(seed: 17)
        for _ in 0..<5000 {
            let datagram = layout.mutated(&random)
            if let found = read(datagram) { #expect(found.bytes.count <= datagram.bytes.count - 16) }
        }
    }
}
