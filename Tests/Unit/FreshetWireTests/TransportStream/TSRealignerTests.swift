import FreshetCore
import FreshetWire
import Testing

@Suite struct TSRealignerTests {
    private let pool = PacketPool(slotCount: 4)

    private func stream(_ packetCount: Int, seed: UInt64) -> [UInt8] {
        var random = PRNG(seed: seed)
        return (0..<packetCount * 188).map { $0 % 188 == 0 ? 0x47 : UInt8(truncatingIfNeeded: random.next()) }
    }

    /// Where `byteCount` bytes are cut into `size` at a time, behind `first`.
    private func cuts(_ byteCount: Int, size: Int, first: Int) -> [Range<Int>] {
        var ranges = [0..<first]
        while let end = ranges.last?.upperBound, end < byteCount {
            ranges.append(end..<min(end + size, byteCount))
        }
        return ranges
    }

    /// What is made of `datagrams`, one after the other, and how many had bytes that are in no packet.
    private func realigned(_ datagrams: [[UInt8]]) -> (bytes: [UInt8], malformedCount: Int) {
        var realigner = TSRealigner()
        var context = StageContext(pool: pool, random: PRNG(seed: 1))
        var bytes: [UInt8] = []
        for datagram in datagrams {
            guard var packet = pool.allocate() else { preconditionFailure("more than one packet is kept") }
            packet.append(datagram.span.bytes)
            let whole = realigner.realign(packet, context: &context)
            let byteCount = whole.byteCount
            #expect(byteCount % 188 == 0)
            whole.bytes.withUnsafeBytes { bytes.append(contentsOf: $0) }
        }
        return (bytes, context.counters[.malformed])
    }

    private func isCut(_ datagram: [UInt8]) -> Bool { TSRealigner.isCut(datagram.span.bytes) }

    @Test func `a datagram of whole packets passes as it is`() {
        let stream = stream(70, seed: 1)
        let made = realigned(cuts(stream.count, size: 1316, first: 1316).map { Array(stream[$0]) })
        #expect(made.bytes == stream && made.malformedCount == 0)
        // Nothing was copied.
        #expect(pool.peakUsedCount == 1)
    }

    @Test func `however a stream is cut, every byte comes out in its order`() {
        let stream = stream(64, seed: 2)
        var random = PRNG(seed: 2)
        for size in 100...1472 {
            let first = 1 + Int(random.below(UInt64(size)))
            let made = realigned(cuts(stream.count, size: size, first: first).map { Array(stream[$0]) })
            #expect(made.bytes == stream && made.malformedCount == 0, "\(first) bytes, then \(size) each")
        }
    }

    /// A datagram shorter than a packet may not show that one before it was lost.
    @Test func `with a lost datagram only the packets are missing that it had a part of`() {
        // In one of some hundred losses a byte of the payload would be taken for the beginning of a packet.
        let stream = stream(300, seed: 3).enumerated().map { $0 % 188 != 0 && $1 == 0x47 ? 0 : $1 }
        var random = PRNG(seed: 3)
        for size in stride(from: 188, through: 1472, by: 4) {
            var datagrams = cuts(stream.count, size: size, first: size)
            var lost: [Range<Int>] = []
            var index = Int(random.below(8))
            while index < datagrams.count - 8 {
                lost.append(datagrams.remove(at: index))
                index += 8 + Int(random.below(8))
            }
            var whole: [UInt8] = []
            for start in stride(from: 0, to: stream.count, by: 188) {
                let packet = start..<(start + 188)
                if !lost.contains(where: { $0.overlaps(packet) }) { whole += stream[packet] }
            }
            let made = realigned(datagrams.map { Array(stream[$0]) })
            #expect(!lost.isEmpty && made.bytes == whole, "\(size) bytes each")
        }
    }

    @Test func `one datagram from its middle shows a stream, and nothing else is taken for one`() {
        let stream = stream(200, seed: 4)
        for range in cuts(stream.count, size: 1472, first: 700) where range.count == 1472 {
            #expect(isCut(Array(stream[range])) == (range.upperBound % 188 != 0))
        }
        // Behind another header packets are whole.
        let header: [UInt8] = [0x80, 33, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2]
        #expect(!isCut(header + stream[..<1316]))
        var random = PRNG(seed: 5)
        for size in 0...1472 {
            let noise = (0..<size).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            #expect(!isCut(noise))
        }
    }

    @Test func `what is no stream neither traps nor comes out, and the stream behind it does`() {
        var random = PRNG(seed: 6)
        let noise = (0..<2_000).map { _ in
            (0..<Int(random.below(1985))).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        }
        let stream = stream(70, seed: 7)
        let datagrams = cuts(stream.count, size: 1472, first: 1472).map { Array(stream[$0]) }
        let made = realigned(noise + datagrams)
        #expect(made.bytes.suffix(stream.count) == stream[...])
        #expect(made.bytes.count <= stream.count + 4 * 188 && made.malformedCount > 1_900)
        // Where every byte looks like a beginning, and datagrams fill their slots.
        let beginnings = noise.map { [UInt8](repeating: 0x47, count: $0.count) }
        _ = realigned(zip(beginnings, noise).flatMap { [$0, $1] })
    }
}
