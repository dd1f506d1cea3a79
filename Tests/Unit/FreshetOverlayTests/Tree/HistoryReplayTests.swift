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
}
