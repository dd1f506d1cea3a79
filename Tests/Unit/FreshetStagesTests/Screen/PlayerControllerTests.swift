import FreshetCore
import FreshetStages
import FreshetWire
import TestSupport
import Testing

/// A player whose sound card has a clock of its own.
private struct Model {
    static let tick = Nanoseconds.milliseconds(50)

    var controller = PlayerController()
    var now = milliseconds(1000)
    /// By how much the player is ahead, in seconds.
    var lead: Double
    /// The player's speed against the stream's, less 1, at a speed of 1.
    var drift = 0.0
    /// The player cannot be further ahead than this.
    var leadLimit = Double.infinity
    var events: [PlayerController.Event] = []
    var jumpCount = 0
    var largestTrim = 0.0
    private var random = PRNG(seed: 5)
    private var reportCount = 0
    private var wasJumping = false

    init(lead: Double, drift: Double = 0) {
        self.lead = lead
        self.drift = drift
    }

    /// Plays until `end`, with the controller's timers.
    mutating func play(until end: Instant) {
        while now < end {
            let next = min(controller.nextDeadline ?? end, end)
            let controls = controller.controls
            let speed = controls.isPaused ? 0 : controls.speed * (1 + drift)
            lead = min(leadLimit, lead + (speed - 1) * Double((next - now).count) / 1e9)
            now = next
            controller.advance(to: now)
            let isJumping = controls.isPaused || controls.isMuted
            if isJumping, !wasJumping { jumpCount += 1 }
            if !isJumping { largestTrim = max(largestTrim, abs(controls.speed - 1)) }
            wasJumping = isJumping
        }
    }

    /// Reports are up to 2 ms off, and every fiftieth is 100 ms late.
    mutating func report(_ lead: Nanoseconds) {
        reportCount += 1
        let noise = Int64(random.below(4_000_000)) - 2_000_000 - (reportCount % 50 == 0 ? 100_000_000 : 0)
        guard let event = controller.observe(lead: lead + Nanoseconds(noise), at: now) else { return }
        events.append(event)
        // The newest keyframe is half a second old.
        if event == .reload { self.lead = -0.5 }
    }

    /// Returns the largest error of that time.
    @discardableResult
    mutating func run(seconds: Int) -> Double {
        var largest = 0.0
        for _ in 0..<seconds * 20 {
            report(Nanoseconds(Int64(lead * 1e9)))
            play(until: now + Model.tick)
            largest = max(largest, abs(lead))
        }
        return largest
    }
}

@Suite struct PlayerControllerTests {
    @Test(arguments: [-9, -2.5, -0.3, -0.03, 0, 0.03, 0.6, 3])
    func `a player that starts anywhere is in step within five seconds`(lead: Double) {
        var model = Model(lead: lead)
        model.run(seconds: 5)
        #expect(model.run(seconds: 30) < 0.01 && model.events.isEmpty)
    }

    @Test(arguments: [-0.035, -0.01, 0.01, 0.035])
    func `a small error is trimmed without a jump`(step: Double) {
        var model = Model(lead: 0.4)
        model.run(seconds: 10)
        let jumpCount = model.jumpCount
        model.lead += step
        model.run(seconds: 10)
        #expect(model.run(seconds: 10) < 0.004)
        #expect(model.jumpCount == jumpCount && model.largestTrim <= 0.005_001)
    }

    @Test(arguments: [-600, -4, -1, -0.06, 0.06, 2])
    func `a large error is a jump, and one of many seconds a reload`(step: Double) {
        var model = Model(lead: 0.4)
        model.run(seconds: 20)
        model.lead += step
        model.run(seconds: 4)
        #expect(model.run(seconds: 10) < 0.01)
        #expect(model.events == (step < -3 ? [.reload] : []) && model.largestTrim <= 0.005_001)
    }

    @Test func `an interrupted player is left alone`() {
        var model = Model(lead: 0)
        model.run(seconds: 5)
        model.controller.noteInterruption(at: model.now)
        let before = model.controller.controls
        for _ in 0..<10 { model.report(.seconds(-20)) }
        #expect(model.controller.controls == before && model.events.isEmpty)
    }

    @Test func `a player that cannot catch up stops jumping, and returns when it can`() {
        var model = Model(lead: 0.4)
        model.leadLimit = -0.2
        model.run(seconds: 15)
        guard case .fallsBehind(let lag)? = model.events.first else {
            Issue.record("\(model.events)")
            return
        }
        let jumpCount = model.jumpCount
        model.run(seconds: 40)
        #expect(model.jumpCount == jumpCount && lag > .milliseconds(200) && lag < .milliseconds(450))
        model.leadLimit = .infinity
        model.run(seconds: 30)
        #expect(model.run(seconds: 5) < 0.01 && model.events.count == 1)
    }

    @Test(arguments: [-3600.0, 3600])
    func `a player with unrelated timestamps plays freely`(lead: Double) {
        var model = Model(lead: lead)
        model.run(seconds: 10)
        let controls = model.controller.controls
        #expect(model.events == [.unrelatedTimestamps] && !controls.isPaused && controls.speed == 1)
    }

    /// The source's clock and the sound card's are each 0.1 % off this host's, in opposite directions. The PCR wraps six
    /// times. Reports come four times as seldom as a real player's, which makes control harder.
    @Test(arguments: [-0.001, 0.001])
    func `days pass without a jump`(drift: Double) {
        var model = Model(lead: 0, drift: (1 - drift) / (1 + drift) - 1)
        var clock = ScreenClock()
        var packet = ClockReference.packet(pid: 256, ticks: 0)
        let start = model.now
        let step = Nanoseconds(Int64(200e6 / (1 + drift)))
        let margin = Double(PlayerMargin.least.count) / 1e9
        var largest = 0.0
        var index: Int64 = 0
        let dayCount: Int64 = TestSize.value(2, full: 7)
        while index < dayCount * 86_400 * 5 {
            packet.withUnsafeMutableBytes {
                var bytes = MutableRawSpan(_unsafeBytes: $0)
                ClockReference.write(index * 5_400_000, into: &bytes, at: 6)
            }
            if clock.take(packet.span.bytes, at: model.now) { largest = .infinity }
            if let lead = clock.lead(ofPlayerAt: Double(index) / 5 - margin + model.lead, now: model.now) {
                model.report(lead)
            }
            index += 1
            model.play(until: start + step * index)
            if index == 150 { model.jumpCount = 0 }
            if index > 150 { largest = max(largest, abs(model.lead)) }
        }
        #expect(
            largest < 0.01 && model.jumpCount == 0 && model.events.isEmpty && model.largestTrim <= 0.005_001)
    }
}
