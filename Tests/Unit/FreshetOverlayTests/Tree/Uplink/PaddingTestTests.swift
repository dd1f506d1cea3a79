import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

struct PaddingTestTests {
    /// Sends 2 Mbit/s into a line of `kilobits` with a token bucket and a queue, both in milliseconds of the line's rate.
    private func run(kilobits: Int64, bucket: Int64 = 0, queue: Int64 = 1000) -> (
        result: Bool?, worstDelay: Int64
    ) {
        var test = PaddingTest(
            kilobits: 2000, reflector: PeerAddress(v4: 1, port: 7401), nonce: .max - 3, now: .zero)
        var answers: [(nonce: UInt64, arrival: Instant)] = []
        var busyUntil = Instant(nanoseconds: .min)
        var worstDelay: Int64 = 0
        for time in 0..<Int64(6000) where test.result == nil {
            let now = Instant.zero + .milliseconds(time)
            while let answer = answers.first, answer.arrival <= now {
                _ = test.noteAnswer(answers.removeFirst().nonce, arrival: answer.arrival)
            }
            guard let (nonce, count) = test.advance(to: now), kilobits > 0 else { continue }
            for _ in 0..<count where busyUntil <= now + .milliseconds(queue) {
                busyUntil = max(busyUntil, now - .milliseconds(bucket)) + .microseconds(9_600_000 / kilobits)
                worstDelay = max(worstDelay, (busyUntil - now).count / 1_000_000)
                answers.append((nonce, max(now, busyUntil) + .milliseconds(30)))
            }
        }
        return (test.result, worstDelay)
    }

    @Test func `a line that carries the rate passes`() { #expect(run(kilobits: 2400).result == true) }

    @Test func `a line of half the rate fails before its queue is half a second long`() {
        let (result, worstDelay) = run(kilobits: 1000)
        #expect(result == false && worstDelay < 500)
    }

    @Test func `a token bucket, a policer and a silent reflector do not pass`() {
        #expect(run(kilobits: 200, bucket: 20_000).result == false)
        #expect(run(kilobits: 1000, bucket: 200, queue: 0).result == false)
        #expect(run(kilobits: 0).result == false)
    }
}
