import FreshetWire
import Testing

struct StarvationCauseTests {
    @Test func `trials, causes and starved members survive the wire`() throws {
        let address = PeerAddress(v4: 0xC000_0201, port: 5004)
        var report = ReportMessage()
        (report.trials.passed, report.trials.proven) = ([MemberID(1)], [MemberID(2)])
        (report.trials.failed, report.trials.hasCarriedPadding) = ([MemberID(3)], false)
        var assignment = AssignMessage()
        (assignment.cause, assignment.paddingKilobits) = (.sourceUplink, 2000)
        var forward = ForwardMessage(
            child: MemberID(4), address: address, stripes: StripeSet(0), backupStripes: [])
        (forward.trialWitnesses, forward.isDropped, forward.hasWaited) = ([], true, true)
        var starved = StarvedMembers(.childLimit)
        for _ in 0..<20 { starved.add(address) }
        var state = StreamStateMessage(epoch: 2, hasEnded: false, highestSequence: 1, keyPeriod: 1)
        state.starved = [starved]
        for message: ControlMessage in [
            .report(report), .regraft(assignment), .forward(forward), .streamState(state),
        ] {
            let text = message.text
            let read = try ControlMessage(parsing: text.span.bytes)
            #expect(read == message)
        }
        #expect(starved.count == 20 && starved.addresses.count == StarvedMembers.addressLimit)
    }

    @Test func `a cause of a later release is passed over`() throws {
        var assignment = AssignMessage()
        assignment.cause = .upstream
        let known = String(decoding: ControlMessage.regraft(assignment).text, as: UTF8.self)
        let text = Array(known.split(separator: "upstream").joined(separator: "weather").utf8)
        let read = try ControlMessage(parsing: text.span.bytes)
        #expect(read == .regraft(AssignMessage()))
    }
}
