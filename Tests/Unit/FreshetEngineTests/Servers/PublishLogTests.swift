import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct PublishLogTests {
    @Test func `a flood of refusals is counted, and hides none that is about a channel`() {
        let (log, start) = (PublishLog {}, Instant.zero + .seconds(100))
        for _ in 0..<PublishLog.refusalLimit + 5 { log.addRefusal("flood", channel: nil, now: start) }
        log.addRefusal("wrong key", channel: "show", now: start)
        #expect(
            log.take(now: start).map(\.text) == repeatElement("flood", count: PublishLog.refusalLimit) + [
                "wrong key"
            ])
        #expect(
            log.take(now: start + PublishLog.interval).map(\.text) == [
                "5 more messages about publishers were not logged"
            ])
    }
}
