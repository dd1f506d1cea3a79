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
        #expect(seen == ["primary 0.0", "backup 6.5", "primary 10.5"])
    }

    @Test func `a primary that is joined between keyframes passes at once`() {
        #expect(changes(seconds: 5) { $0 >= 0.2 } == ["primary 0.2"])
    }

    @Test func `a short pause changes nothing`() {
        #expect(changes(seconds: 20) { !(5..<5.8).contains($0) } == ["primary 0.0"])
    }

    @Test func `the backup plays until the primary first comes`() {
        #expect(changes(seconds: 20) { $0 >= 7 } == ["backup 1.0", "primary 7.0"])
    }

    @Test func `a primary that fails at once must deliver for two seconds before it returns`() {
        let seen = changes(seconds: 20) { (5..<6).contains($0) || $0 >= 10 }
        #expect(seen == ["backup 1.0", "primary 5.0", "backup 7.0", "primary 12.0"])
    }

    @Test func `a frame that is still arriving is no silence, for a limited time`() {
        var rule = FailoverRule(timeout: .seconds(1), now: .zero)
        let firstNeed = (1...20).first { second in
            rule.notePacket(at: .zero + .seconds(Int64(second)))
            return rule.needsBackup(at: .zero + .seconds(Int64(second)))
        }
        #expect(firstNeed == 11)
    }

    /// Times are ticks of 100 ms. The slate begins with a keyframe whenever it is needed.
    @Test(arguments: [20, 50, 100, 600])
    func `whatever the stalls, the backup hides a bounded share of the primary`(longestStall: Int) {
        for seed in UInt64(1)...100 {
            var random = PRNG(seed: seed)
            func draw(upTo limit: Int) -> Int { 1 + Int(random.next() % UInt64(limit)) }
            let gop = draw(upTo: 100)
            let longestRun = 3 + draw(upTo: 400)
            var rule = FailoverRule(timeout: .seconds(1), now: .zero)
            var now = Instant.zero
            var shown = 0
            var hidden = 0
            var hiddenInRow = 0
            var longestHidden = 0
            while shown + hidden < 6000 {
                for _ in 0..<2 + draw(upTo: longestRun) {
                    now = now + .milliseconds(100)
                    let passes = rule.take(.primary, isStart: (shown + hidden) % gop == 0, now: now)
                    if passes { shown += 1 } else { hidden += 1 }
                    hiddenInRow = passes ? 0 : hiddenInRow + 1
                    longestHidden = max(longestHidden, hiddenInRow)
                    _ = rule.take(.backup, isStart: true, now: now)
                }
                let stall = draw(upTo: longestStall)
                for _ in 0..<stall {
                    now = now + .milliseconds(100)
                    _ = rule.take(.backup, isStart: true, now: now)
                }
                #expect(stall <= 110 || rule.active == .backup, "seed \(seed)")
            }
            // The hold is 20 ticks.
            #expect(longestHidden <= gop + 20, "seed \(seed)")
            if longestStall <= 100 { #expect(hidden <= shown / 9 + longestStall + gop + 20, "seed \(seed)") }
        }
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
