import FreshetCore
import FreshetStages
import Testing

@Suite struct ProgramStageTests {
    /// The size in packets and the time of each datagram, when a packet of the program comes every `interval` ms.
    private func datagrams(interval: Int64, batch: Int = 64) throws -> [(count: Int, time: Instant)] {
        var stream = Multiplex()
        stream.table(0, Multiplex.association([(1, 0x100), (2, 0x200)]))
        stream.table(0x200, Multiplex.map(2, clock: 0x201, [(0x201, [])]))
        for _ in 0..<29 { stream.data(0x101, 0x201) }
        let arguments = try StageArguments(descriptor: ProgramStage.descriptor, texts: [("streams", "p:2")])
        let bench = try StageBench(
            try ProgramStage(arguments: arguments), batch: batch, slots: 16, slotByteCount: 2048)
        var seen: [(count: Int, time: Instant)] = []
        bench.sink = { packet, time in seen.append((packet.byteCount / 188, time)) }
        for index in 0..<30 {
            let bytes = stream.packets[2 * index] + stream.packets[2 * index + 1]
            try bench.give(at: milliseconds(Int64(index) * interval)) { $0.append(bytes.span.bytes) }
        }
        try bench.finish()
        #expect(bench.pool.freeCount == 16)
        return seen
    }

    @Test(arguments: [1, 64])
    func `datagrams are full, and the end loses nothing`(batch: Int) throws {
        #expect(try datagrams(interval: 1, batch: batch).map(\.count) == [7, 7, 7, 7, 3])
    }

    @Test func `a program with a low rate is held for 40 ms`() throws {
        let times = try datagrams(interval: 100).map(\.time)
        #expect(Array(times.prefix(3)) == [40, 140, 240].map(milliseconds) && times.count == 30)
    }
}
