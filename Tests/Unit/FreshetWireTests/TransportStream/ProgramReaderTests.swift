import FreshetWire
import Testing

@Suite struct ProgramReaderTests {
    /// The map of program `number`, which has `count` streams.
    private func map(ofProgram number: UInt16 = 1, count: Int) -> Wire {
        let entries = (0..<count).flatMap { index -> [UInt8] in [0x0F, 0xE1, UInt8(index), 0xF0, 0x00] }
        return ProgramTablesTests.section(tableID: 2, number: number, [0xE1, 0x00, 0xF0, 0x00] + entries)
    }

    private let association = SectionAssemblerTests.packets([ProgramTablesTests.association], pid: 0)

    /// How many streams each map names that `reader` finds in `packets`.
    private func read(_ packets: [Wire], by reader: inout ProgramReader) -> [Int] {
        var counts: [Int] = []
        for wire in packets {
            wire.read { bytes in
                guard let packet = TSPacket(parsing: bytes), reader.wants(packet) else { return }
                reader.take(packet, bytes: bytes) { map in
                    var streams = map.streams
                    var count = 0
                    while streams.next() != nil { count += 1 }
                    counts.append(count)
                }
            }
        }
        return counts
    }

    @Test func `a map of several packets is read, and given again as it came`() {
        let packets = SectionAssemblerTests.packets([map(count: 150)], pid: 0x1000)
        var reader = ProgramReader()
        let counts = read(packets + association + packets, by: &reader)
        // Before the association table nobody knows where the map is.
        #expect(packets.count == 5 && counts == [150])
        #expect(reader.program.programNumber == 1 && reader.program.mapPID == 0x1000)
        #expect(reader.tables == (association + packets).flatMap(\.bytes))
    }

    @Test func `maps of other programs on the same PID are passed over`() {
        let maps = [map(count: 3), map(ofProgram: 2, count: 60), map(count: 4)]
        var reader = ProgramReader()
        let counts = read(association + SectionAssemblerTests.packets(maps, pid: 0x1000), by: &reader)
        #expect(counts == [3, 4])
        #expect(reader.tables.count == 2 * TSPacket.byteCount)
    }

    @Test func `a section that begins behind another's end has packets of its own`() {
        // Two maps without stuffing between them: the second begins in the packet in which the first ends.
        let first = map(count: 40).bytes
        let second = map(count: 2).bytes
        let rest = first.count - 183
        let head: [UInt8] = [0x47, 0x50, 0x00, 0x10, 0]
        let next: [UInt8] = [0x47, 0x50, 0x00, 0x11, UInt8(rest)]
        let stuffing = [UInt8](repeating: 0xFF, count: 183 - rest - second.count)
        let packets = [
            Wire(head + Array(first[..<183])), Wire(next + Array(first[183...]) + second + stuffing),
        ]
        var reader = ProgramReader()
        let counts = read(association + packets, by: &reader)
        #expect(counts == [40, 2])
        let alone: [UInt8] = [0x47, 0x50, 0x00, 0x11, 0] + second
        #expect(reader.tables.dropFirst(TSPacket.byteCount).starts(with: alone))
    }
}
