import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct StreamCoherenceTests {
    /// Senders whose single datagrams may look like those of a stream.
    enum Noise: CaseIterable {
        case randomNumbers, randomPIDs, syncBytes, onePacketThenJunk

        func datagram(_ index: Int, _ random: inout PRNG) -> [UInt8] {
            func junk(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(random.below(256)) } }
            switch self {
            case .randomNumbers: return rtp(Int(random.below(65_536)), ssrc: 8)
            case .randomPIDs: return [0x47] + junk(187)
            case .syncBytes: return [0x80, 0x21] + junk(10) + repeatElement(0x47, count: 400 + index % 150)
            case .onePacketThenJunk: return index < 12 ? transportPacket(0) : junk(100)
            }
        }
    }

    @Test(arguments: Noise.allCases, [(0, 1), (16, 1), (16, 12)])
    func `noise that came first does not keep the source out`(
        noise: Noise, setting: (probation: Int, portCount: Int)
    ) throws {
        let bench = DirectBench { $0.probation = setting.probation }
        var random = PRNG(seed: 3)
        for period in 0..<50 {
            if period == 20 { bench.add(ssrc: 2) }
            for index in period * 48..<(period + 1) * 48 {
                let sender = PeerAddress(v4: 0xC000_0201, port: 9000 + UInt16(index % setting.portCount))
                bench.host.receive(
                    noise.datagram(index * 12 / setting.portCount, &random), on: .media(0), from: sender)
            }
            try bench.run(1)
        }
        #expect(
            bench.delivered.suffix(30).map(\.extendedSequence) == Array(0..<30) && bench.sources.last == 2)
        #expect(bench.delivered.count <= (setting.probation == 0 ? 45 : 30))
    }

    @Test func `a stream with heavy loss and reordering is followed`() throws {
        let bench = DirectBench()
        for index in 0..<40 { bench.host.receive(rtp((index ^ 1) * 3), on: .media(0)) }
        try bench.run(1)
        #expect(bench.delivered.count == 40)
    }

    @Test func `a raw stream that is cut anywhere is followed`() throws {
        let bench = DirectBench()
        var rest = (0..<200).flatMap(transportPacket)[...]
        for size in repeatElement([1472, 1472, 64, 300], count: 10).joined() {
            bench.host.receive(Array(rest.prefix(size)), on: .media(0))
            rest = rest.dropFirst(size)
        }
        try bench.run(1)
        #expect(bench.delivered.count >= 30 && bench.count(.malformed) == 0)
    }
}
