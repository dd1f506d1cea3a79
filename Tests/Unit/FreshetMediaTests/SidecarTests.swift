import Foundation
import FreshetCore
import TestSupport
import Testing

@testable import FreshetMedia

@Suite struct SidecarTests {
    private static let text = "freshet-keyframes 1 show\n1000 1960 0 37600 -kdt\n2000 2990 37600 18800 -o\n"
    private static let entries = [
        SidecarEntry(
            start: 1000, end: 1960, offset: 0, byteCount: 37600,
            flags: [.keyframe, .discontinuity, .newTables]),
        SidecarEntry(start: 2000, end: 2990, offset: 37600, byteCount: 18800, flags: .open),
    ]

    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func read(_ bytes: [UInt8]) throws -> Sidecar? {
        try Data(bytes).write(to: URL(fileURLWithPath: scratch.file("a.ts.keyframes")))
        return Sidecar.read(of: scratch.file("a.ts"))
    }

    @Test func `format 1 is read and written`() throws {
        #expect(try read(Array(Self.text.utf8))?.entries == Self.entries)
        _ = try Sidecar(channel: "show", entries: Self.entries).write(
            beside: scratch.file("b.ts"), rule: .unrestricted)
        #expect(try String(contentsOfFile: scratch.file("b.ts.keyframes"), encoding: .utf8) == Self.text)
    }

    @Test func `a sidecar that is cut anywhere keeps its whole lines`() throws {
        for count in 0..<Self.text.utf8.count {
            let bytes = Array(Self.text.utf8.prefix(count))
            let lineCount = bytes.count { $0 == UInt8(ascii: "\n") }
            #expect(
                try read(bytes)?.entries == (lineCount == 0 ? nil : Array(Self.entries.prefix(lineCount - 1)))
            )
        }
    }

    @Test func `damage gives no entry that overlaps another or goes back`() throws {
        var random = PRNG(seed: 1)
        for _ in 0..<500 {
            var bytes = Array(Self.text.utf8)
            for _ in 0..<3 { bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(58)) }
            let entries = try read(bytes)?.entries ?? []
            #expect(entries.allSatisfy { $0.start <= $0.end && $0.byteCount <= SidecarEntry.byteLimit })
            #expect(
                zip(entries, entries.dropFirst()).allSatisfy {
                    $0.endOffset <= $1.offset && $0.start <= $1.start
                })
        }
    }
}
