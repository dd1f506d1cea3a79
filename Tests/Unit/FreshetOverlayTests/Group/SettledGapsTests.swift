import FreshetCore
import Testing

@testable import FreshetOverlay

/// Requests that are heard when the packet has come already.
@Suite struct SettledGapsTests {
    static func gap(_ sequence: Int64) -> GroupGap {
        var gap = GroupGap(sequence: sequence, noticed: .zero, due: .zero, scope: .segment)
        gap.nackCount = 1
        return gap
    }

    @Test func aLateRequestIsCounted() {
        var settled = SettledGaps()
        #expect(settled.settle(Self.gap(7)) == nil)
        #expect(settled.hear(7, .segment, isBetter: false)?.requestCount == 2)
        let entry = settled.hear(7, .segment, isBetter: true)
        #expect(entry?.requestCount == 3)
        #expect(entry?.betterHeard == 1)
        #expect(settled.hear(8, .segment, isBetter: true) == nil)
        #expect(settled.hear(7, .group, isBetter: true) == nil)
    }

    @Test func theOldestIsGivenBackForANewOne() {
        var settled = SettledGaps()
        for sequence in Int64(0)..<16 { #expect(settled.settle(Self.gap(sequence)) == nil) }
        #expect(settled.settle(Self.gap(16))?.sequence == 0)
        settled.removeAll()
        #expect(settled.hear(16, .segment, isBetter: false) == nil)
    }
}
