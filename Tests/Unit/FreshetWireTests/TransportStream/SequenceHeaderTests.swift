import FreshetCore
import FreshetWire
import Testing

@Suite struct SequenceHeaderTests {
    /// Headers that x264, x265 and FFmpeg wrote for these sizes. Those of H.264 are baseline, high, interlaced, 4:4:4 and
    /// 4:2:2; the second of HEVC has a temporal sub-layer.
    private static let vectors: [(kind: SequenceHeader, size: String, hex: String)] = [
        (.h264, "854x480", "6742C01EDA0360F79BC044000003000400000300C83C58BA80"),
        (.h264, "1920x1080", "67640028ACD940780227E5C044000003000400000300C83C60C658"),
        (.h264, "1920x1080", "67640028ACD94078044FDE0220000003002000000643E2C5B2C0"),
        (.h264, "321x241", "67F4000D919B282A10F08421FF81E201E1880000030008000003019078A14CB0"),
        (.h264, "322x242", "677A000DBCD9415087888FC044000003000400000300C83C50A658"),
        (.hevc, "854x482", "42010101600000030090000003000003005AA006C201F1CD11965654A4C2F016"),
        (.hevc, "322x242", "42010201600000030090000003000003003C0000A00A480F9C92659598ACD249"),
        (.mpeg2, "720x576", "B32D024013FFFFE018"),
    ]

    private func size(_ kind: SequenceHeader, _ bytes: [UInt8]) -> String? {
        kind.pictureSize(in: bytes.span.bytes).map { "\($0.width)x\($0.height)" }
    }

    @Test(arguments: vectors)
    func `a header gives its size, and its start gives no other`(
        kind: SequenceHeader, size: String, hex: String
    ) {
        let bytes = Wire(hex: "00000001 09F0 000001" + hex).bytes
        #expect(self.size(kind, bytes) == size)
        for count in bytes.indices { #expect([nil, size].contains(self.size(kind, Array(bytes[..<count])))) }
    }

    @Test func `scaling lists and a cycle of picture order counts are skipped`() {
        // High, level 3.0, 4:2:0. The first list ends early, and the seventh has all 64 values.
        let lists = "1" + "1 010 000010011" + "00000" + "1" + String(repeating: "1", count: 64) + "0"
        let order = "1" + "010 0 1 1 011 010 011"
        let text = "1 010 1 1 0" + lists + order + "010 0" + "00000101000 000011110 1 1 0 0 1"
        let bits = Array(text.filter { $0 != " " } + "0000000")
        let bytes = stride(from: 0, to: bits.count - 7, by: 8).compactMap {
            UInt8(String(bits[$0..<$0 + 8]), radix: 2)
        }
        #expect(size(.h264, [0, 0, 1, 0x67, 100, 0, 30] + bytes) == "640x480")
    }

    @Test func `random bits trap nowhere`() {
        var random = PRNG(seed: 3)
        var sizeCount = 0
        for (kind, _, hex) in SequenceHeaderTests.vectors {
            for _ in 0..<300 {
                var bytes = Wire(hex: "000001" + hex).bytes
                for _ in 0..<4 {
                    bytes[4 + Int(random.below(UInt64(bytes.count - 4)))] = UInt8(
                        random.below(256) >> random.below(9))
                }
                if size(kind, bytes) != nil { sizeCount += 1 }
            }
        }
        #expect(sizeCount > 0)
    }
}
