import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SourceTakeoverTests {
    @Test("One second source waits for the first one's reply", arguments: [false, true])
    func takeover(replies: Bool) {
        let bench = ModelBench()
        var (takeover, join) = (SourceTakeover(), JoinMessage())
        join.role = .source
        let address = bench[0].endpoint.address
        let held = [7, 8].map {
            takeover.holds(JoinRequest(message: join, connection: $0, observed: address), in: &bench.tree)
        }
        #expect(held == [true, true] && bench.sent() == ["0 probe", "8 leave"])
        if replies { takeover.refuse(in: &bench.tree) }
        bench.pass(500)
        let next = takeover.takeDue(in: &bench.tree)
        #expect(next?.request.connection == (replies ? nil : 7))
        #expect(bench.sent() == [replies ? "7 leave" : "0 leave"])
    }
}
