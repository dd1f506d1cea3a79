import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct GroupGapDetectorTests {
    @Test("Later packets and heartbeats reveal gaps, and retransmissions do not")
    func gaps() {
        var detector = GroupGapDetector()
        #expect(detector.note(65_530, isRetransmission: false, now: .zero) == .new)
        #expect(detector.note(65_540, isRetransmission: true, now: .zero) == .new)
        #expect(detector.note(65_533, isRetransmission: false, now: .zero) == .afterGap(65_531..<65_533))
        #expect(detector.note(65_531, isRetransmission: false, now: .zero) == .old)
        #expect(detector.extend(1) == 65_537)
        #expect(detector.noteSent(65_537) == 65_534..<65_538)
        #expect(detector.noteSent(65_537) == nil)
    }

    @Test("Packets before the first one are missing once, if they are few and not yet late")
    func leadingGaps() {
        let latency = Nanoseconds.seconds(1)
        var detector = GroupGapDetector()
        _ = detector.note(200, isRetransmission: false, now: .zero)
        var (joiner, late) = (detector, detector)
        #expect(joiner.noteStart(71, latency: latency, now: .zero)?.range == nil)
        #expect(late.noteStart(190, latency: latency, now: .zero + latency)?.range == nil)
        #expect(detector.noteReordered(197, latency: latency, now: .zero)?.range == 198..<200)
        #expect(detector.noteStart(190, latency: latency, now: .zero)?.range == 190..<197)
        #expect(detector.noteStart(190, latency: latency, now: .zero)?.range == nil)
    }

    @Test("The beginning can be claimed after a heartbeat that has come ahead of the first packet")
    func earlyHeartbeat() {
        var detector = GroupGapDetector()
        _ = detector.note(201, isRetransmission: false, now: .zero)
        #expect(detector.noteStart(0, latency: .seconds(1), now: .zero)?.range == nil)
        detector.claimsBeginning = true
        #expect(detector.noteStart(0, latency: .seconds(1), now: .zero)?.range == 0..<201)
    }
}
