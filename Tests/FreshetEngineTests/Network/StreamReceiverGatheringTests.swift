import Foundation
import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

/// One sender for a test and a thread beside it, which do not send at once.
private final class SharedHand: Napper, @unchecked Sendable {
    private let hand: Hand
    private var next = 0
    var napCount = 0
    var naps: [(end: Instant, isListening: Bool)] = []

    init(_ port: UInt16) throws {
        hand = try Hand("127.0.0.1", port)
        super.init()
    }

    /// Sends the next packet.
    func send() {
        hand.send(rtp(next))
        next += 1
    }

    /// Ten times something comes while the receiver waits.
    override func awaitSource(until deadline: Instant) -> Instant? {
        if napCount == 10 { return nil }
        napCount += 1
        send()
        return MonotonicClock.now
    }

    /// Ten times it sleeps, and two packets come meanwhile.
    override func nap(until deadline: Instant, isListening: Bool) -> Instant? {
        if napCount == 10 { return nil }
        napCount += 1
        naps.append((deadline, isListening))
        for _ in 0..<2 { send() }
        return deadline
    }
}

/// What is read while nothing behind the receiver is in a hurry.
extension StreamReceiverTests {
    /// A receiver that has seen its source and may keep what it reads for seconds.
    private func gatherer(repair: String, _ texts: [(name: String, text: String)] = []) throws -> (
        bench: StreamBench, hand: SharedHand
    ) {
        let (bench, port) = try loopback([("repair", repair)] + texts)
        let hand = try SharedHand(port)
        hand.send()
        try bench.run(untilSeen: 1)
        bench.gathers(for: .seconds(4))
        return (bench, hand)
    }

    @Test func `who may gather waits for packets until there is no more room`() throws {
        let (bench, hand) = try gatherer(repair: "off")
        Thread.detachNewThread {
            for _ in 1...64 {
                hand.send()
                usleep(1000)
            }
        }
        try bench.run { bench.seen.count > 1 }
        #expect(bench.seen.map(\.sequence) == Array(0...64))
    }

    @Test func `and lets the loop wait where others are to be heard`() throws {
        let (bench, hand) = try gatherer(repair: "on")
        bench.sleeps(by: hand)
        hand.send()
        try bench.run { bench.seen.count > 1 }
        #expect(bench.seen.map(\.sequence) == Array(0...11) && hand.napCount == 10)
    }

    /// The spans between the reads of a receiver that reads each millisecond, and whether it listens meanwhile.
    private func naps(repair: String) throws -> (spans: Set<Nanoseconds>, listening: Set<Bool>) {
        let (bench, hand) = try gatherer(repair: repair, [("batch", "1ms"), ("buffer", "200000")])
        bench.sleeps(by: hand)
        hand.send()
        try bench.run { bench.seen.count > 1 }
        #expect(bench.seen.map(\.sequence) == Array(0...21))
        let spans = zip(hand.naps, hand.naps.dropFirst()).map { $1.end - $0.end }
        return (Set(spans), Set(hand.naps.map(\.isListening)))
    }

    @Test func `read at intervals, it sleeps between them`() throws {
        let (spans, listening) = try naps(repair: "off")
        #expect(spans == [.milliseconds(1)] && listening == [false])
    }

    @Test func `and listens meanwhile where others are to be heard`() throws {
        let (spans, listening) = try naps(repair: "on")
        // Reports are due in between.
        #expect(spans.max() == .milliseconds(1) && listening == [true])
    }

    @Test func `where nobody is asked it sleeps as long as the socket has room`() throws {
        let (bench, hand) = try gatherer(repair: "off", [("batch", "100us"), ("buffer", "200000")])
        bench.hold()
        bench.skip(.milliseconds(1))
        try bench.turn()
        #expect(bench.nextDeadline == bench.now + .microseconds(800))
        // More than a turn takes.
        for _ in 0..<70 { hand.send() }
        bench.skip(.milliseconds(1))
        try bench.turn()
        #expect(bench.nextDeadline == bench.now + .microseconds(100))
    }
}
