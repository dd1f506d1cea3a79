import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberMovesTests {
    @Test func `reviews back off to 40 s, until one moves the member`() {
        var moves = MemberMoves()
        var seconds: [Int64] = []
        for second in 0...Int64(120)
        where moves.beginReview(interval: .seconds(10), now: ModelBench.at(second * 1_000)) {
            moves.endReview(hasMoved: second == 100)
            seconds.append(second)
        }
        #expect(seconds == [0, 20, 60, 100, 110])
    }
}
