import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct HistoryReplayTests {
    @Test func `who catches up is sent four times the stream's rate, wherever its numbers leap`() {
        var replay = HistoryReplay()
        var now = Instant.zero + .seconds(10)
        replay.noteHighest(1_000, now: now)
        // A thousand a second; then to what a parent made up, and to another source's numbers.
        for (sequence, count) in [(2_000, 8), (1 << 62, 32), (-1 << 62, 4), (1 << 62, 4)] as [(Int64, Int)] {
            now = now + .seconds(1)
            replay.noteHighest(sequence, now: now)
            #expect(replay.perTurn == count)
        }
    }

    @Test(arguments: [(false, 290...310), (true, 215...250)])
    func `a rising pace stops rising at a burst of retransmissions, and not at one`(
        hasLoss: Bool, expected: ClosedRange<Int>
    ) {
        var job = HistoryReplay.Job(link: 0, stripes: StripeSet(0), first: 0, next: 0, pace: .rising)
        var count = 0
        // The stream has 100 packets a second.
        for milliseconds: Int64 in 0..<1770 {
            let now = Instant.zero + .milliseconds(milliseconds)
            while job.isDue(UInt32(count * 900), now: now) { count += 1 }
            if (500...504).contains(milliseconds), hasLoss || milliseconds == 500 {
                job.yield(.milliseconds(10), now: now)
            }
        }
        #expect(expected.contains(count))
    }
}
