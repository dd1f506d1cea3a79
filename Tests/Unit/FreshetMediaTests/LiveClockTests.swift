import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct LiveClockTests {
    /// A camera with video (track 0) and audio (track 1), and a network, in virtual time. Times are in seconds.
    private struct Camera {
        /// The timestamp of what a track captures at a time; `nil` when that frame is not sent.
        var stamp: (Int, Double) -> Double? = { _, time in time }
        /// When what is captured at a time arrives, before jitter.
        var arrival: (Double) -> Double = { $0 }
        var trackCount = 2
        var interval = 0.04
        /// The part of its time for which the reader waits.
        var waitShare = 1.0

        /// Calls `each` with the track, the capture time, the timestamp and the corrected time of each frame.
        @discardableResult
        func run(for seconds: Double, each: (Int, Double, Double, Double) -> Void) -> [LiveClock.Correction] {
            var (clock, random) = (LiveClock(isTransportStream: false, isRealTime: true), PRNG(seed: 7))
            var now: Int64 = 0
            for number in 0..<Int(seconds / interval) {
                let time = Double(number) * interval
                for track in 0..<trackCount {
                    guard let stamp = stamp(track, time) else { continue }
                    let next = max(now, Int64(arrival(time) * 1e6) + Int64(random.below(30_000)))
                    let placed = clock.place(
                        Int64((stamp * 1e6).rounded()), track: track,
                        audioDuration: track == 1 ? Int64(interval * 1e6) : 0, arrival: next,
                        wait: Int64(Double(next - now) * waitShare))
                    now = next
                    each(track, time, stamp, Double(placed) / 1e6)
                }
            }
            return clock.corrections
        }
    }

    /// What a run came to after its first `settling` seconds.
    private struct Result {
        var corrections: [LiveClock.Correction] = []
        var isChanged = false
        var isRising = true
        var worstSkew = 0.0
        /// Corrected time per real time, of the video.
        var speed = 0.0

        init(_ camera: Camera, seconds: Double = 120, settling: Double = 30) {
            var (errors, last) = ([0.0, 0.0], [-Double.infinity, -Double.infinity])
            var first: (time: Double, placed: Double)?
            corrections = camera.run(for: seconds) { track, time, stamp, placed in
                if abs(placed - stamp) > 2e-6 { isChanged = true }
                errors[track] = placed - time
                defer { last[track] = placed }
                guard time >= settling else { return }
                if placed <= last[track] { isRising = false }
                if track == 1 { return worstSkew = max(worstSkew, abs(errors[0] - errors[1])) }
                if let first {
                    speed = (placed - first.placed) / (time - first.time)
                } else {
                    first = (time, placed)
                }
            }
        }
    }

    @Test(arguments: [
        "dropout", "stall", "congestion", "start burst", "drift", "ahead", "held back", "late video",
    ])
    func `right timestamps stay as they are`(trouble: String) {
        var camera = Camera()
        switch trouble {
        case "dropout": camera.stamp = { _, time in (20..<28).contains(time) ? nil : time }
        case "stall": camera.arrival = { (20..<28).contains($0) ? 28 : $0 }
        case "congestion": camera.arrival = { $0 + max(0, min($0 - 20, (80 - $0) * 2)) / 4 }
        case "start burst": camera.arrival = { max(0, $0 - 6) }
        case "drift": camera.arrival = { $0 * 1.0005 }
        case "ahead":
            camera.arrival = { $0 / 10 }
            camera.stamp = { _, time in (50..<55).contains(time) ? nil : time }
        case "held back": (camera.arrival, camera.waitShare, camera.trackCount) = ({ $0 / 1.3 }, 0.1, 1)
        default: camera.stamp = { track, time in track == 0 ? time - 1.5 : time }
        }
        let result = Result(camera)
        #expect(!result.isChanged && result.corrections == [])
    }

    @Test(arguments: [8.0, -8, 3600, -47_000, 0.9], [[0], [1], [0, 1]])
    func `a step is removed at once`(size: Double, tracks: [Int]) {
        let camera = Camera(stamp: { track, time in time + (time >= 20 && tracks.contains(track) ? size : 0) }
        )
        let result = Result(camera, settling: 1)
        #expect(result.isRising && result.worstSkew < 0.01 && abs(result.speed - 1) < 0.001)
        #expect(result.corrections.count == 1)
    }

    @Test func `a step among the frames that probing has read is removed`() {
        let camera = Camera(stamp: { _, time in time + (time > 0.4 ? 3600 : 0) }, arrival: { max(2, $0) })
        let result = Result(camera, settling: 0)
        #expect(result.isRising && result.worstSkew < 0.01 && abs(result.speed - 1) < 0.001)
    }

    @Test func `a clock that restarts during a dropout leaves the gap`() {
        let camera = Camera(stamp: { _, time in time < 20 ? time + 500 : time < 26 ? nil : time - 26 })
        let result = Result(camera, settling: 1)
        #expect(result.isRising && result.worstSkew < 0.01 && abs(result.speed - 1) < 0.001)
    }

    @Test(arguments: [1.25, 0.8, 0.2, 1.05], [[0], [1], [0, 1]])
    func `a wrong rate is scaled, and the tracks come back in step`(rate: Double, tracks: [Int]) {
        let result = Result(Camera(stamp: { track, time in time * (tracks.contains(track) ? rate : 1) }))
        #expect(result.isRising && result.worstSkew < 0.15 && abs(result.speed - 1) < 0.01, "\(result)")
        #expect(!result.corrections.isEmpty && result.corrections.count < 10, "\(result)")
    }

    @Test func `timestamps that stand still are replaced by arrival times`() {
        let result = Result(Camera(stamp: { _, _ in 5 }, trackCount: 1), settling: 1)
        #expect(result.isRising && abs(result.speed - 1) < 0.02 && result.corrections == [.rate(track: 0, 0)])
    }

    @Test func `audio whose clock paused with it returns to the video`() {
        let camera = Camera(stamp: { track, time in
            track == 0 || time < 10 ? time : time < 18 ? nil : time - 8
        })
        let result = Result(camera)
        #expect(result.worstSkew < 0.1 && abs(result.speed - 1) < 0.001 && result.corrections.count == 1)
    }

    /// The video's clock gains 200 ppm, 17 s in all. Each hour has a dropout, a stall, and a step of both clocks.
    @Test func `over a day the tracks stay in step and at real time`() {
        func minute(_ time: Double) -> Double { time.truncatingRemainder(dividingBy: 3600) / 60 }
        let camera = Camera(
            stamp: { track, time in
                let hours = (time / 3600).rounded(.down)
                if (10..<10.2).contains(minute(time)) { return nil }
                return time * (track == 0 ? 1.0002 : 1)
                    + (hours.truncatingRemainder(dividingBy: 2) * 100 - hours * 7)
            }, arrival: { (30..<30.1).contains(minute($0)) ? $0 + (30.1 - minute($0)) * 60 : $0 },
            interval: 0.25)
        let whole = Result(camera, seconds: 86_400, settling: 1)
        #expect(whole.isRising && whole.worstSkew < 0.5 && abs(whole.speed - 1) < 2e-5, "\(whole.worstSkew)")
        // 23 steps, and the skew once: after that it is kept small.
        #expect(whole.corrections.count == 24)
    }

    @Test func `a gap in the video that comes with a backlog is no step`() {
        let camera = Camera(
            stamp: { track, time in track == 0 && (25..<26).contains(time) ? nil : time },
            arrival: { $0 < 10 ? $0 : $0 < 24 ? 10 + ($0 - 10) * 1.5 : max(31, $0) })
        #expect(!Result(camera).isChanged)
    }

    @Test func `times that jump to and fro do not add up without limit`() {
        var clock = LiveClock(isTransportStream: false, isRealTime: false)
        let placed = (0..<Int64(1000)).map {
            clock.place($0 % 2 << 51, track: 0, audioDuration: 0, arrival: $0, wait: 0)
        }
        #expect(placed.allSatisfy { abs($0) <= 1 << 52 })
    }

    @Test func `random timestamps do not trap`() {
        var (clock, random) = (LiveClock(isTransportStream: false, isRealTime: true), PRNG(seed: 3))
        var (now, times): (Int64, [Int64]) = (0, [0, 0, 0])
        for _ in 0..<100_000 {
            let (track, wait) = (Int(random.below(3)), Int64(random.below(80_000)))
            let size = Int64(random.below(1 << random.below(48)))
            times[track] = (times[track] + (random.below(8) == 0 ? -size : size)) % (1 << 50)
            now += wait
            let placed = clock.place(
                times[track], track: track, audioDuration: size, arrival: now, wait: wait)
            if abs(placed) >= 1 << 60 { Issue.record("\(placed)") }
        }
        #expect(!clock.corrections.isEmpty)
    }

    @Test(arguments: [0, 1], [-3600.0, -20, 20, 3600])
    func `a track on another clock is in step within seconds, at its own speed`(wrong: Int, offset: Double) {
        var camera = Camera()
        camera.stamp = { track, time in track == wrong ? time + offset : time }
        let result = Result(camera, seconds: 30, settling: 8)
        #expect(result.worstSkew < 0.1 && abs(result.speed - 1) < 0.01 && result.isRising)
    }
}
