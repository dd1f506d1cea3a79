import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct PESAssemblerTests {
    /// `pattern` has a letter for each packet: S begins a video PES packet, A one with a length; p is full, r has only a
    /// PCR, e has stuffing; x is lost. Returns it with "|" for each end that is marked.
    private func marked(_ pattern: String) throws -> String {
        var assembler = PESAssembler(isImmediate: true)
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
        ("AeAeAeAeAeAe", "AeAeAeAeAeAe"),
    ])
    func `stuffing ends a frame only in a stream where it always has`(pattern: String, expected: String)
        throws
    {
        #expect(try marked(pattern) == expected)
    }
}
