import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FailoverRuleTests {
    /// The changes of source, as "backup 3.0", where both send 10 frames a second while they are up, and a keyframe
    /// each half second.
    private func changes(seconds: Int, primary: (Double) -> Bool, backup: (Double) -> Bool = { _ in true })
        -> [String]
    {
        var rule = FailoverRule(timeout: .seconds(1), now: .zero)
        var changes: [String] = []
        for tick in 0..<seconds * 10 {
            let (time, now) = (Double(tick) / 10, Instant.zero + .milliseconds(Int64(tick) * 100))
            for (side, isUp) in [(FailoverRule.Side.primary, primary(time)), (.backup, backup(time))]
            where isUp {
                let before = rule.active
                let passes = rule.take(side, isStart: tick % 5 == 0, now: now)
                #expect(passes == (rule.active == side))
                if rule.active != before { changes.append("\(side) \(time)") }
            }
        }
        return changes
    }

    @Test func `the backup plays while the primary is away, and each change is at a keyframe`() {
        let seen = changes(seconds: 20) { !(5.2..<10.2).contains($0) }
        #expect(seen == ["primary 0.0", "backup 6.5", "primary 12.5"])
    }

    @Test func `a short pause changes nothing`() {
        #expect(changes(seconds: 20) { !(5..<5.8).contains($0) } == ["primary 0.0"])
    }

    @Test func `the backup plays until the primary first comes`() {
        #expect(changes(seconds: 20) { $0 >= 7 } == ["backup 1.0", "primary 9.0"])
    }

    @Test func `a primary that keeps failing must be steady for longer each time`() {
        let seen = changes(seconds: 100) { $0 >= 60 || $0.truncatingRemainder(dividingBy: 10) < 7 }
        #expect(
            seen == [
                "primary 0.0", "backup 8.0", "primary 12.0", "backup 18.0", "primary 24.0", "backup 28.0",
                "primary 68.0",
            ])
    }

    @Test func `the primary returns at once when the backup is away too`() {
        let seen = changes(seconds: 20, primary: { !(5..<10).contains($0) }, backup: { $0 < 8 })
        #expect(seen == ["primary 0.0", "backup 6.0", "primary 10.0"])
    }

    @Test func `video of one frame in two seconds is not away between its frames`() {
        let seen = changes(seconds: 60) { $0.truncatingRemainder(dividingBy: 2) == 0 }
        #expect(seen.last?.hasPrefix("primary") == true && seen.count <= 3, "\(seen)")
    }
}
