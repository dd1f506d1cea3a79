import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberPingTests {
    @Test func `only the pending ping's reply counts, and silence begins after two RTTs`() {
        var ping = MemberPing()
        ping.noteSent(serial: 7, now: .zero)
        let accepted = [6, 7, 7].map { ping.noteReply(serial: $0, now: ModelBench.at(20)) }
        #expect(accepted == [false, true, false] && ping.roundTripMicroseconds == 20_000)
        ping.noteSent(serial: 8, now: ModelBench.at(1_000))
        ping.deadline = ModelBench.at(1_500)
        #expect(!ping.isSilent(now: ModelBench.at(1_090)) && ping.isSilent(now: ModelBench.at(1_091)))
    }
}
