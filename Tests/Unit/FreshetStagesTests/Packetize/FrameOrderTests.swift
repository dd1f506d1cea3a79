import FreshetCore
import FreshetStages
import Testing

@Suite struct FrameOrderTests {
    private func take(_ milliseconds: some Sequence<Int>, _ order: inout FrameOrder) -> [Bool] {
        milliseconds.map {
            order.take(MediaTime(ticks: Int64($0) * 27_000))
            return order.isInterleaved
        }
    }

    @Test func `frames in order are trusted after a second, also with rounded times`() {
        var order = FrameOrder()
        let times = (0..<100).map { $0 * 20 - ($0 % 3 == 2 ? 22 : 0) }
        let trusted = take(times, &order)
        #expect(!trusted[..<50].contains(true) && !trusted[52...].contains(false))
    }

    @Test(arguments: [100, 1500, 2500, 20000])
    func `tracks that come apart are never trusted`(lag: Int) {
        var order = FrameOrder()
        #expect(!take((0..<1000).map { $0 * 20 - $0 % 2 * lag }, &order).contains(true))
    }

    @Test(arguments: [(2900, 8000), (0, 1000)])
    func `a late frame lengthens the probation, and a new timeline does not`(next: Int, probation: Int) {
        var order = FrameOrder()
        #expect(take(stride(from: 0, through: 3000, by: 20), &order).last == true)
        let trusted = take(stride(from: next, through: next + 9000, by: 20), &order)
        #expect(trusted.firstIndex(of: true) == probation / 20)
    }
}
