import Foundation
import FreshetCore
import FreshetMedia
import TestSupport
import Testing

@testable import FreshetEngine

@Suite(.timeLimit(.minutes(2))) struct ReturningInputTests {
    @Test func `a listener whose publisher has left is due again at once`() async throws {
        let port = Place.local().port
        let publish = "head -c 18800 \"$0\" >/dev/tcp/127.0.0.1/\(port)"
        let publisher = try Running(
            "bash",
            [
                "-c", "for _ in {1..600}; do \(publish) && exit; sleep 0.05; done; exit 1",
                TestMedia.clip("clip.ts"),
            ])
        var options = MediaInput.Options(location: "tcp://127.0.0.1:\(port)?listen=1")
        options.timeout = .seconds(30)
        var input = ReturningInput(options, returns: true)
        var context = StageContext(pool: PacketPool(slotCount: 64), random: PRNG(seed: 1))
        var batch = PacketBatch(capacity: 64)
        try input.open(context: &context)
        for _ in 0..<1000 where input.deadline == nil { _ = try input.read(into: &batch, context: &context) }
        let (byteCount, retryTime, now) = (context.counters[.bytesOut], input.deadline, context.now)
        batch.removeAll()
        #expect(byteCount == 18800)
        #expect(retryTime == now)
        #expect(try await publisher.end().status == 0)
    }

    @Test func `only a listener that had a publisher or waited for one skips the back-off`() {
        let listener = "srt://0.0.0.0:9000?mode=listener"
        #expect(ListenerRetry.isImmediate(listener, hadPublisher: true, duration: .zero))
        #expect(ListenerRetry.isImmediate("publish:", hadPublisher: true, duration: .zero))
        #expect(!ListenerRetry.isImmediate("publish:", hadPublisher: false, duration: .milliseconds(5)))
        #expect(ListenerRetry.isImmediate(listener, hadPublisher: false, duration: .seconds(10)))
        #expect(!ListenerRetry.isImmediate(listener, hadPublisher: false, duration: .milliseconds(50)))
        #expect(
            !ListenerRetry.isImmediate("srt://127.0.0.1:9000", hadPublisher: true, duration: .seconds(10)))
    }
}
