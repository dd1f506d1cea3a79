import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct DatagramSplitterTests {
    private let pool = PacketPool(slotCount: 4)

    private func stream(_ count: Int) -> [UInt8] { (0..<count).flatMap { transportPacket($0) } }

    private func split(_ bytes: [UInt8], by splitter: inout DatagramSplitter) -> [[UInt8]]? {
        guard splitter.take(bytes.span.bytes, from: NodeBench.source) else { return nil }
        var pieces: [[UInt8]] = []
        while let piece = splitter.next(pool: pool) { pieces.append(Array(piece.unsafeBytes)) }
        return pieces
    }

    @Test(arguments: [0..<348 * 188, 100..<9000, 100..<188 * 20])
    func `a raw datagram is given whole, wherever it begins and ends`(range: Range<Int>) throws {
        var splitter = DatagramSplitter(acceptsRaw: true)
        let bytes = Array(stream(348)[range])
        let pieces = try #require(split(bytes, by: &splitter))
        #expect(pieces.flatMap { $0 } == bytes && pieces.allSatisfy { $0.count <= 1316 })
    }

    @Test func `what holds no transport stream is refused`() {
        var splitter = DatagramSplitter(acceptsRaw: true)
        #expect(split(Array(repeating: 0x80, count: 9000), by: &splitter) == nil)
    }

    @Test func `RTP pieces are numbered in the order of their datagrams, however those come`() throws {
        var splitter = DatagramSplitter(acceptsRaw: false)
        var numbers: [Int] = []
        for sequence in [10, 12, 11, 13] {
            let pieces = try #require(split(rtp(sequence).prefix(12) + stream(20), by: &splitter))
            #expect(pieces.flatMap { $0[12...] } == stream(20))
            numbers += pieces.map { Int($0[2]) << 8 | Int($0[3]) }
        }
        #expect(numbers == [30, 31, 32, 36, 37, 38, 33, 34, 35, 39, 40, 41])
        guard var last = pool.allocate() else { throw NotInTime() }
        let small = rtp(14)
        last.append(small.span.bytes)
        let isPassed = splitter.renumber(&last, from: NodeBench.source)
        let number = last.bytes.uint16(at: 2)
        #expect(isPassed && number == 42)
    }
}
