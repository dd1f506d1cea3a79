import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A node that measures what its line carries out.
@Suite struct DispersionProbeTests {
    private static let reflector = PeerAddress("203.0.113.1:7401")!

    private func node(_ change: (inout JoinMessage) -> Void = { _ in }) -> TreeNode {
        var configuration = TreeNodeConfiguration()
        configuration.coordinator = PeerAddress("203.0.113.1:7400")
        change(&configuration.join)
        var node = TreeNode(configuration: configuration, random: PRNG(seed: 1), now: .zero)
        node.connected(now: .zero)
        var welcome = WelcomeMessage()
        welcome.member = MemberID(2)
        welcome.reportMilliseconds = 100
        welcome.reflectorPorts = [7401, 7402]
        welcome.reflectorNonce = 99
        node.receive(.welcome(welcome), now: .zero)
        return node
    }

    private func answer(
        _ node: inout TreeNode, _ nonce: UInt64, _ index: Int, _ stamp: UInt64,
        from address: PeerAddress = reflector,
        at now: Instant
    ) {
        var bytes = [UInt8](repeating: 0, count: LinkMessage.byteCountLimit)
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        let message = LinkMessage.probeArrival(nonce: nonce, index: UInt8(index), stamp: stamp)
        let count = message.write(into: &raw, ssrc: 0)
        _ = node.read(span.bytes.extracting(first: count), from: address, now: now)
    }

    /// Runs `node` for six seconds; `answer` is called for every probe burst. Gives the bursts, and the last report's
    /// uplink.
    private func run(
        _ node: inout TreeNode, _ answer: (inout TreeNode, _ nonce: UInt64, _ count: Int, Instant) -> Void
    ) -> (bursts: [Instant], kilobits: UInt32?) {
        var bursts: [Instant] = []
        var kilobits: UInt32?
        while let deadline = node.nextDeadline, deadline <= .zero + .seconds(6) {
            node.advance(to: deadline)
            while let event = node.nextEvent() {
                guard case .probeBurst(let address, let nonce, let count) = event else { continue }
                #expect(
                    address == DispersionProbeTests.reflector
                        && count * LinkMessage.probePacketByteCount < 10_000)
                bursts.append(deadline)
                answer(&node, nonce, count, deadline)
            }
            while let message = node.nextMessage() {
                if case .report(let report) = message { kilobits = report.uplinkKilobits }
            }
        }
        return (bursts, kilobits)
    }

    @Test func threeBurstsSayWhatTheLinkCarries() {
        var node = node()
        // 1228 bytes with their headers in 1.228 ms each.
        let found = run(&node) { node, nonce, count, now in
            for index in 0..<count { answer(&node, nonce, index, 5_000 + UInt64(index) * 1_228_000, at: now) }
        }
        let times: [Instant] = [500, 1_500, 2_500].map { Instant.zero + Nanoseconds.milliseconds($0) }
        #expect(found.bursts == times)
        #expect(found.kilobits == 8_000)
    }

    @Test func oneBurstThatWasDelayedAndLostPacketsChangeNothing() {
        var node = node()
        var bursts = 0
        let found = run(&node) { node, nonce, count, now in
            bursts += 1
            let gap: UInt64 = bursts == 2 ? 40_000_000 : 1_228_000
            // Lost at either end: as if the probe burst were shorter.
            for index in 1..<count - 1 { answer(&node, nonce, index, UInt64(index) * gap, at: now) }
        }
        #expect(found.kilobits == 8_000)
    }

    @Test func whoSaysWhatItGivesOrGivesNothingMeasuresNothing() {
        for change: (inout JoinMessage) -> Void in [
            { $0.uplinkKilobits = 5 }, { $0.childLimit = 3 }, { $0.forwards = false },
        ] {
            var node = node(change)
            let found = run(&node) { _, _, _, _ in }
            #expect(found.bursts.isEmpty && found.kilobits == 0)
        }
    }

    @Test func aReflectorThatSaysNothingOrLiesMeasuresNothingOrWithinBounds() {
        var silent = node()
        #expect(run(&silent) { _, _, _, _ in }.kilobits == 0)
        var forged = node()
        let stranger = PeerAddress("203.0.113.9:7401")!
        let found = run(&forged) { node, nonce, count, now in
            for index in 0..<count {
                answer(&node, nonce, index, UInt64(index), from: stranger, at: now)
                answer(&node, nonce ^ 2, index, UInt64(index), at: now)
                answer(&node, 0, index, UInt64(index), at: now)
                answer(&node, nonce, index + count, UInt64(index), at: now)
            }
        }
        #expect(found.kilobits == 0 && forged.tally.rejectedCount == 3 * 8 * 4)
        var odd = node()
        let most = run(&odd) { node, nonce, count, now in
            for index in 0..<count { answer(&node, nonce, index, index == 0 ? 0 : .max, at: now) }
        }
        #expect(most.kilobits == 1)
        var quick = node()
        let least = run(&quick) { node, nonce, count, now in
            for index in 0..<count { answer(&node, nonce, index, 7, at: now) }
        }
        #expect(least.kilobits == 1_000_000)
    }

    @Test func `a member that is not the entry of its site sends no burst`() {
        var node = node()
        let state = StreamStateMessage(epoch: 2, hasEnded: false, highestSequence: 0, keyPeriod: 0)
        node.receive(.streamState(state), now: .zero)
        var assignment = AssignMessage()
        assignment.sharesUplink = true
        node.receive(.regraft(assignment), now: .zero)
        #expect(run(&node) { _, _, _, _ in }.bursts.isEmpty)
    }

    @Test func `a link that one burst fills for most of a second gets no other`() {
        var node = node()
        let found = run(&node) { node, nonce, count, now in
            for index in 0..<count { answer(&node, nonce, index, UInt64(index) * 122_800_000, at: now) }
        }
        #expect(found.bursts.count == 1 && found.kilobits == 80)
    }
}
