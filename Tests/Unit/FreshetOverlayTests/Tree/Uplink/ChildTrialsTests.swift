import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

struct ChildTrialsTests {
    /// Child 9 on trial for 12 s beside the witnesses 1 and 2. The closures take a member and the milliseconds since the
    /// start, and give the queueing delay in milliseconds and the loss in percent.
    private func run(
        isSource: Bool = true, hasEarlierTrial: Bool = false, delay: (UInt32, Int64) -> Int64 = { _, _ in 0 },
        loss: (UInt32, Int64) -> Int = { _, _ in 0 }
    ) -> (passedAt: Int64?, provenAt: Int64?, failedAt: Int64?) {
        var trials = ChildTrials(isSource: isSource)
        var answers: [(nonce: UInt64, arrival: Instant)] = []
        var requested: [UInt32: Int] = [:]
        var result: (passedAt: Int64?, provenAt: Int64?, failedAt: Int64?)
        if hasEarlierTrial { trials.begin(MemberID(8), witnesses: [MemberID(1), MemberID(2)], now: .zero) }
        trials.begin(MemberID(9), witnesses: [MemberID(1), MemberID(2)], now: .zero)
        for time in stride(from: Int64(0), to: 12_000, by: 40) where !trials.isEmpty {
            let now = Instant.zero + .milliseconds(time)
            for answer in answers where answer.arrival <= now {
                _ = trials.noteAnswer(answer.nonce, arrival: answer.arrival)
            }
            answers.removeAll { $0.arrival <= now }
            for member: UInt32 in [1, 2, 9] { requested[member, default: 0] += loss(member, time) }
            let report = trials.judge(now: now) {
                .init(
                    sentCount: 100, requestedCount: requested[$0.number] ?? 0,
                    usualCount: 25 * loss($0.number, 0))
            }
            if !report.passed.isEmpty { result.passedAt = time }
            if !report.proven.isEmpty { result.provenAt = time }
            if report.failed == [MemberID(9)] { result.failedAt = time }
            trials.probe(now: now) { member in
                let nonce = UInt64(time) << 8 | UInt64(member.number)
                answers.append((nonce, now + .milliseconds(30 + delay(member.number, time))))
                return nonce
            }
        }
        return result
    }

    @Test func `a child passes soon on a wide uplink, and is proven much later`() {
        let result = run()
        #expect(result.passedAt == 480 && result.provenAt == 9960 && result.failedAt == nil)
    }

    @Test func `a queue on all paths fails the trial, the sooner the faster it grows`() throws {
        let fast = try #require(run(delay: { $1 * 3 }).failedAt)
        let slow = try #require(run(delay: { $1 / 10 }).failedAt)
        #expect(fast < 400 && fast < slow && slow < 1000)
    }

    @Test(arguments: [1000, 4000] as [Int64]) func `an outage of the source's link fails no trial`(
        duration: Int64
    ) {
        let result = run(delay: { (1000..<1000 + duration).contains($1) ? 60_000 : 0 })
        #expect(result.passedAt != nil && result.failedAt == nil)
    }

    @Test func `a queue that a token bucket has hidden fails a child that has passed`() {
        let result = run(delay: { min(100, max(0, $1 - 6000)) })
        #expect(result.passedAt != nil && result.failedAt != nil && result.provenAt == nil)
    }

    @Test func `a queue on some paths, an older queue and keyframes are no overload`() {
        #expect(run(delay: { $0 == 1 ? 0 : $1 / 10 }).provenAt != nil)
        #expect(run(delay: { _, _ in 300 }).provenAt != nil)
        #expect(run(delay: { $1 % 2000 < 1000 ? 0 : max(0, 150 - $1 % 1000 / 4) }).provenAt != nil)
    }

    @Test func `a path without a queue to an earlier child on trial shows that the uplink has none`() {
        #expect(run(hasEarlierTrial: true, delay: { $0 == 8 ? 0 : $1 / 10 }).provenAt != nil)
    }

    @Test func `new loss at two children fails the trial, and their usual loss does not`() {
        #expect(run(loss: { $0 != 9 && $1 > 0 ? 20 : 0 }).failedAt != nil)
        #expect(run(loss: { _, _ in 20 }).provenAt != nil)
    }

    @Test func `severe loss at the child alone fails the trial, except at the source`() {
        #expect(run(isSource: false, loss: { member, _ in member == 9 ? 60 : 0 }).failedAt != nil)
        #expect(run(loss: { member, _ in member == 9 ? 60 : 0 }).provenAt != nil)
    }
}
