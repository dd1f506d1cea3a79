import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine
@testable import FreshetOverlay

/// BYEs that are not the source's.
extension NodeDriverTests {
    @Test func `another program's BYE ends no raw stream that goes on`() throws {
        let (bench, port) = try loopback(scheme: "udp")
        let hand = try Hand("127.0.0.1", port)
        let neighbour = try Hand("127.0.0.1", port)
        for number in 0..<30 { hand.send(transportPacket(number)) }
        try bench.run(untilSeen: 30)
        neighbour.tell(ControlDatagram(ssrc: 77, highest: 4, count: 5, isBye: true))
        let end = bench.now + StreamEnding.grace * 2
        var next = bench.now
        var count = 30
        try bench.run {
            if bench.now >= next {
                hand.send(transportPacket(count))
                count += 1
                next = bench.now + .milliseconds(5)
            }
            return bench.now >= end
        }
        try bench.run(untilSeen: count)
        #expect(!bench.isFinished)
        // What was said of the other stream does not keep this one's own BYE from being heard.
        hand.tell(ControlDatagram(ssrc: 78, highest: 4, count: 5, isBye: true))
        try bench.run { bench.isFinished }
        #expect(bench.seen.count == count)
    }

    @Test func `who fills a pause and sends BYE ends nothing, and the source goes on`() throws {
        let (bench, port) = try loopback()
        let hand = try Hand("127.0.0.1", port)
        for sequence in 0..<10 { hand.send(rtp(sequence)) }
        try bench.run(untilSeen: 10)
        let stranger = try Hand("127.0.0.1", port)
        try bench.run {
            stranger.send(rtp(0, ssrc: 8))
            return bench.seen.count > 10
        }
        stranger.tell(ControlDatagram(ssrc: 8, highest: 0, count: 1, isBye: true))
        try bench.run(for: StreamEnding.grace * 2)
        #expect(!bench.isFinished)
        hand.send(rtp(10))
        try bench.run { bench.seen.last?.bytes == rtp(10) }
        #expect(bench.seen.last?.epoch == 2)
    }
}
