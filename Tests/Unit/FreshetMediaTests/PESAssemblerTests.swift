import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct PESAssemblerTests {
    /// `pattern` has a letter for each packet: S begins a video PES packet, A one with a length; p is full, r has only a
    /// PCR, e has stuffing; x is lost. Returns it with "|" for each end that is marked.
    private func marked(_ pattern: String) throws -> String {
        var assembler = PESAssembler(isVideo: true, isImmediate: true)
        var result = ""
        for (index, letter) in pattern.enumerated() where letter != "x" {
            let counter = UInt8(index % 16)
            var bytes: [UInt8] =
                switch letter {
                case "S", "A":
                    [0x47, 0x41, 0, 0x10 | counter, 0, 0, 1, 0xE0, letter == "S" ? 0 : 9, 0, 0x80, 0, 0]
                case "r": [0x47, 1, 0, 0x30 | counter, 7, 0x10]
                case "e": [0x47, 1, 0, 0x30 | counter, 20, 0]
                default: [0x47, 1, 0, 0x10 | counter]
                }
            bytes += repeatElement(0, count: 188 - bytes.count)
            let packet = TSPacket(parsing: bytes.span.bytes)
            let isLast =
                !assembler.append(try #require(packet), bytes: bytes.span.bytes).isEmpty && letter == "e"
            result += "\(letter)\(isLast ? "|" : "")"
        }
        return result
    }

    @Test(arguments: [
        ("SeSeSeSeSprpeSppSe", "SeSeSeSeSprpe|SppSe|"),
        ("SeSeSeSeSexpeSe", "SeSeSeSeSe|peSe|"),
        ("SepeSeSeSeSeSeSe", "SepeSeSeSeSeSeSe"),
        ("SeSeSeSeSepeSeSeSeSeSe", "SeSeSeSeSe|peSeSeSeSeSe"),
        ("AeAeAeAeAeAe", "AeAeAeAeAe|Ae|"),
    ])
    func `stuffing ends a frame only in a stream where it always has`(pattern: String, expected: String)
        throws
    {
        #expect(try marked(pattern) == expected)
    }

    /// The PES packets that come of `payloads`, which are sent with the stated `length`, and the counter of `counting`.
    private func read(
        _ payloads: [[UInt8]], length: (Int) -> Int, isPadded: Bool = false,
        counting: (Int, Int) -> Int = { all, _ in all }
    ) throws -> [PESPacket] {
        var assembler = PESAssembler(isVideo: true, isImmediate: true)
        var packets: [PESPacket] = []
        var count = 0
        for payload in payloads {
            var unit: [UInt8] = [0, 0, 1, 0xE0]
            unit.append(bigEndian: UInt16(truncatingIfNeeded: length(payload.count + 3)))
            unit += [0x80, 0, 0] + payload
            for start in stride(from: 0, to: unit.count, by: 184) {
                let part = unit[start...].prefix(184)
                let filling = [UInt8](repeating: 0xFF, count: 184 - part.count)
                let field =
                    isPadded ? [] : ([UInt8(clamping: 183 - part.count), 0] + filling).prefix(filling.count)
                let control = (field.isEmpty ? 0x10 : 0x30) | UInt8(counting(count, start / 184) % 16)
                let bytes = Array(
                    ([0x47, start == 0 ? 0x41 : 1, 0, control] + field + part + filling).prefix(188))
                let header = TSPacket(parsing: bytes.span.bytes)
                packets += assembler.append(try #require(header), bytes: bytes.span.bytes)
                count += 1
            }
        }
        return packets + [assembler.finish(isWhole: true)].compactMap { $0 }
    }

    private static let payloads = [175, 300, 66_000, 65_711, 65_540, 10, 70_000, 359, 500].map { count in
        (0..<count).map { UInt8(truncatingIfNeeded: $0 % 255) }
    }

    @Test(arguments: [0, -1, -200, 7, 1000], [0, 3, 4])
    func `no stated length loses a byte`(error: Int, first: Int) throws {
        let payloads = Array(PESAssemblerTests.payloads[first...])
        let packets = try read(payloads) { $0 + error }
        #expect(packets.flatMap(\.payload) == payloads.flatMap { $0 })
        #expect(error != 0 || packets.allSatisfy { !$0.isDamaged })
    }

    @Test func `padding behind the stated length is no payload`() throws {
        let payloads = PESAssemblerTests.payloads.filter { $0.count < 1000 }
        #expect(try read(payloads, length: { $0 }, isPadded: true).map { Array($0.payload) } == payloads)
    }

    @Test func `a writer that does not count, or starts again with each frame, has no damage`() throws {
        let payloads = PESAssemblerTests.payloads.dropFirst() + [[UInt8](repeating: 0, count: 1000)]
        for counting: (Int, Int) -> Int in [{ _, _ in 0 }, { _, own in own }] {
            let packets = try read(Array(payloads), length: { _ in 0 }, counting: counting)
            #expect(packets.flatMap(\.payload) == payloads.flatMap { $0 })
            #expect(packets.suffix(4).allSatisfy { !$0.isDamaged })
        }
    }
}
