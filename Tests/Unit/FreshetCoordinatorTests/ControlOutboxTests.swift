import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct ControlOutboxTests {
    @Test func `messages leave once and in order, also after it was empty`() {
        var outbox = ControlOutbox()
        for _ in 0..<2 {
            outbox.send(.probe(ProbeMessage(serial: 1)), on: 7)
            outbox.close(7, because: "over", isFinal: true)
            let closes = (0..<3).map { _ in outbox.next()?.closes }
            #expect(closes == [false, true, nil])
        }
    }
}
