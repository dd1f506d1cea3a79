import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct SenderLingerTests {
    @Test(
        arguments: [([], 0), ([0], 400), ([0, 300], 700), (Array(stride(from: 0, to: 5000, by: 300)), 3000)]
            as [([Int64], Int64)])
    func `the stay ends 400 ms after the last RTCP, and after 3 s at the latest`(
        feedback: [Int64], end: Int64
    ) {
        var linger = SenderLinger()
        let ended = stride(from: 0 as Int64, to: 5000, by: 100).first { milliseconds in
            let now = Instant.zero + .milliseconds(milliseconds)
            if feedback.contains(milliseconds) { linger.noteFeedback(now: now) }
            return !linger.isNeeded(now: now)
        }
        #expect(ended == end)
    }
}
