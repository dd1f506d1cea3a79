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
        #expect(list.spans(for: .everything).map(\.times) == [0..<39_990, 60_000..<69_990])
        #expect(list.spans(for: anybody).map(\.times) == [0..<19_990, 30_000..<39_990, 60_000..<69_990])
        #expect(
            list.spans(for: RewindView(openSince: 25_000, closedSince: 25_000)).map(\.times) == [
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
        #expect(list.spans(for: anybody).map(\.times) == [0..<7_494_990, 11_100_000..<18_594_990])
    }

    @Test func `the backup has spans of its own, unless there are too many`() {
        func list(count: Int64) -> SegmentList {
            var list = SegmentList()
            for index in 0..<count {
                let entry = SidecarEntry(
                    start: index * 3000, end: index * 3000 + 2900, offset: index * 188, byteCount: 188,
                    flags: index % 2 == 1 ? .backup : [])
                list.append([entry], to: "1.ts")
            }
            return list
        }
        var few = list(count: 3)
        #expect(few.spans(for: .everything).map(\.isBackup) == [false, true, false])
        var many = list(count: 301)
        #expect(many.spans(for: .everything) == [RecordedSpan(times: 0..<902_900)])
    }

    @Test func `what a step of the clock has put in the future is moved back, with what is in its way`()
        throws
    {
        var list = Self.list([(0, true), (85, true), (7300, true), (7310, true)])
        list.moveBack(before: 112_000)
        #expect(list.spans(for: anybody).map(\.times) == [0..<9990, 76_018..<86_008, 88_009..<107_999])
        let last = try #require(list.segments.last)
        let entry = SidecarEntry(start: 7_319_000, end: 7_319_990, offset: 9 * 188, byteCount: 188, flags: [])
        #expect(last.align([entry]).map(\.end) == [107_999] && last.hasUnsavedShift)
    }

    @Test func `the size of some time counts what the view has of it`() {
        let list = Self.list([(0, true), (10, false), (60, true)])
        #expect(list.byteCount(of: 0..<100_000, for: .everything) == 3 * 1880)
        #expect(list.byteCount(of: 4995..<64_995, for: anybody) == 1880)
        #expect(list.byteCount(of: 30_000..<40_000, for: anybody) == 0)
    }
}
