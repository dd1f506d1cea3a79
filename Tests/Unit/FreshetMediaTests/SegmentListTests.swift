import Testing

@testable import FreshetMedia

/// Each segment has ten entries of a second.
@Suite struct SegmentListTests {
    private static func list(_ segments: [(second: Int64, isOpen: Bool)]) -> SegmentList {
        var list = SegmentList()
        for (second, isOpen) in segments {
            for index in Int64(0)..<10 {
                let start = (second + index) * 1000
                let entry = SidecarEntry(
                    start: start, end: start + 990, offset: index * 188, byteCount: 188,
                    flags: isOpen ? .open : [])
                list.append([entry], to: "\(second).ts")
            }
        }
        return list
    }

    private let anybody = RewindView(openSince: 0, closedSince: nil)

    @Test func `spans end at gaps and at what a view lacks`() {
        var list = Self.list([(0, true), (10, true), (20, false), (30, true), (60, true)])
        #expect(list.spans(for: .everything) == [0..<39_990, 60_000..<69_990])
        #expect(list.spans(for: anybody) == [0..<19_990, 30_000..<39_990, 60_000..<69_990])
        #expect(
            list.spans(for: RewindView(openSince: 25_000, closedSince: 25_000)) == [
                25_000..<39_990, 60_000..<69_990,
            ])
    }

    @Test func `a reader finds the segment of a time, and passes over what it may not see`() throws {
        let list = Self.list([(30, true), (0, true), (10, false), (60, true)])
        #expect(list.segment(at: 15_000, for: .everything)?.path == "10.ts")
        #expect(list.segment(at: 15_000, for: anybody)?.path == "30.ts")
        #expect(list.segment(at: 45_000, for: anybody)?.path == "60.ts")
        #expect(list.segment(at: 70_000, for: anybody) == nil)
        var first = try #require(list.segment(at: 0, for: anybody))
        #expect(list.segment(after: first, for: anybody)?.path == "30.ts")
        first.byteCount -= 188
        #expect(list.segment(after: first, for: anybody)?.path == "0.ts")
    }

    @Test func `of very many gaps, the longest are reported`() {
        var list = Self.list((0..<1000).map { ($0 * 15 + ($0 < 500 ? 0 : 3600), true) })
        #expect(list.spans(for: anybody) == [0..<7_494_990, 11_100_000..<18_594_990])
    }
}
