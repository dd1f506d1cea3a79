import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SourceRunTests {
    @Test func `members are told once of an end, and of the next run's first numbers`() {
        var run = SourceRun()
        let states: [(UInt32, Bool, Int64)] = [
            (2, false, 50), (2, true, 90), (2, true, 90), (4, false, 0), (4, false, 7), (4, false, 8),
        ]
        let told = states.map {
            run.note(
                StreamStateMessage(epoch: $0, hasEnded: $1, highestSequence: $2, keyPeriod: 0), now: .zero)
        }
        #expect(told == [false, true, false, false, true, false])
        #expect(run.highestSequence == 8 && !run.hasEnded)
    }
}
