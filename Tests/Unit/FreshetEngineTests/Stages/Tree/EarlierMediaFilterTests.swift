import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct EarlierMediaFilterTests {
    /// The first of the times, in tenths of a second, at which packets pass.
    private func firstAdmitted(_ times: some Sequence<Int64>) -> Int64? {
        var filter = EarlierMediaFilter(cutoff: .zero + .milliseconds(200), isForRendition: false, at: .zero)
        return times.first { filter.admits(at: .zero + .milliseconds($0 * 100)) }
    }

    @Test func `packets pass once the smoother's window has followed the cutoff, or a pause`() {
        #expect(firstAdmitted(0..<99) == 12)
        #expect(firstAdmitted([0, 1] + Array(600..<699)) == 610)
        #expect(firstAdmitted(stride(from: 0, to: 99, by: 10)) == 20)
    }
}
