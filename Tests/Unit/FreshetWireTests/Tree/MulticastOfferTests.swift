import FreshetWire
import Testing

@Suite struct MulticastOfferTests {
    @Test("The groups and a member's paths survive the control messages")
    func messages() throws {
        var (join, welcome, report) = (JoinMessage(), WelcomeMessage(), ReportMessage())
        var state = StreamStateMessage(epoch: 2, hasEnded: false, highestSequence: 9, keyPeriod: 1)
        join.multicast = MulticastOffer(
            group: PeerAddress("[ff35::8000:1]:5004"), source: PeerAddress("[2001:db8::1]:0"),
            island: PeerAddress("239.255.7.7:5004"))
        (welcome.multicast, state.multicast) = (join.multicast, join.multicast)
        report.delivery.paths.fed = .island
        report.delivery.paths.byIsland = 70_000
        #expect(join.multicast.problem == nil)
        for message in [ControlMessage.join(join), .welcome(welcome), .streamState(state), .report(report)] {
            let text = message.text
            #expect(try ControlMessage(parsing: text.span.bytes) == message)
        }
    }

    @Test(
        "A group that members must not join is named as the problem",
        arguments: [
            ("192.0.2.7:5004", "not a multicast"), ("[2001:db8::1]:5004", "not a multicast"),
            ("255.255.255.255:5004", "not a multicast"), ("224.0.0.251:5353", "reserved"),
            ("[ff02::1]:5004", "reserved"), ("239.1.1.1:0", "port"), ("232.1.1.1:5004", "source-specific"),
        ])
    func problems(address: String, reason: String) {
        #expect(MulticastOffer(group: PeerAddress(address)).problem?.contains(reason) == true)
        #expect(MulticastOffer(island: PeerAddress(address)).problem?.contains(reason) == true)
    }
}
