import FreshetCore
import FreshetWire
import Testing

@Suite struct RetransmissionHalfTests {
    private let layout = Wire(
        hex: "80C90001 00000007 97CC0006 00000007 46525332 0101000D 00050000 00640000 00034700")

    private func write(_ packet: Wire, isSecond: Bool) -> Wire? {
        var length: Int?
        let wire = Wire(byteCount: 1500) { bytes in
            length = RetransmissionHalf.write(
                packet.bytes.span.bytes, isSecond: isSecond, from: 7, into: &bytes)
        }
        return length.map { Wire(Array(wire.bytes[..<$0])) }
    }

    private func read(_ datagram: Wire) -> [UInt8]? {
        datagram.read { bytes in
            guard let half = RetransmissionHalf(in: bytes) else { return nil }
            return half.payload(in: bytes).array
        }
    }

    @Test func vector() {
        #expect(write(Wire(hex: "80210005 00000064 00000003 47"), isSecond: true) == layout)
        #expect(read(layout) == [0, 0x64, 0, 0, 0, 3, 0x47])
    }

    @Test(arguments: [200, 201, 202, 203, 1328])
    func `both halves are shorter than the packet, and make it up`(byteCount: Int) {
        let packet = Wire((0..<byteCount).map { UInt8(truncatingIfNeeded: $0) })
        let datagrams = [false, true].compactMap { write(packet, isSecond: $0) }
        #expect(datagrams.allSatisfy { $0.bytes.count < byteCount })
        #expect(datagrams.flatMap { read($0) ?? [] } == packet.bytes)
    }

    @Test func damagedDatagramsAreReadWithinTheirBounds() {
        var random = PRNG(seed: 23)
        for _ in 0..<5000 {
            let datagram = layout.mutated(&random)
            if let found = read(datagram) { #expect(found.count <= datagram.bytes.count - 28) }
        }
    }
}
