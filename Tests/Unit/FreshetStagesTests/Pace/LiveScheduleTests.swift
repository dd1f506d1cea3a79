import FreshetCore
import Testing

@testable import FreshetStages

@Suite struct LiveScheduleTests {
    /// A source and a queue of 512 packets in virtual time. Times are in seconds.
    private struct Run {
        /// For each packet: when it arrived at the host, and when it departed.
        var packets: [(arrival: Double, departure: Double)] = []
        var corrections: [LiveSchedule.Correction] = []

        /// `source` gives the media time and arrival of what is captured at a time; `nil` when that is not sent.
        init(
            _ delivery: Delivery, seconds: Double, interval: Double = 0.01, isSmooth: Bool = true,
            source: (Double) -> (time: Double, arrival: Double)?
        ) {
            func instant(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }
            let sent = (0..<Int(seconds / interval)).compactMap { source(Double($0) * interval) }
            func time(_ index: Int) -> MediaTime { MediaTime(ticks: Int64(sent[index].time * 27e6)) }
            var (schedule, now, taken) = (LiveSchedule(isSmooth: isSmooth), Instant.zero, 0)
            while packets.count < sent.count {
                let held = taken - packets.count
                let arrival = taken < sent.count && held < 512 ? instant(sent[taken].arrival) : .distantFuture
                let due =
                    held > 0 ? schedule.departure(of: time(packets.count), by: delivery) : .distantFuture
                now = max(now, min(arrival, due))
                if arrival <= now {
                    let found = schedule.arrived(time(taken), by: delivery, now: now, isBlocked: held == 511)
                    if let found { corrections.append(found) }
                    taken += 1
                } else {
                    schedule.departed(time(packets.count), by: delivery, now: now)
                    packets.append((sent[packets.count].arrival, Double(now.nanoseconds) / 1e9))
                }
            }
        }

        /// The longest delay of the packets that arrived in `span`.
        func delay(in span: Range<Double>) -> Double {
            packets.lazy.filter { span.contains($0.arrival) }.map { $0.departure - $0.arrival }.max() ?? .nan
        }

        /// The longest pause between the departures in `span`.
        func pause(in span: Range<Double>) -> Double {
            zip(packets, packets.dropFirst()).filter { span.contains($1.departure) }
                .map { $1.departure - $0.departure }.max() ?? .nan
        }
    }

    /// A frame's four packets arrive together.
    private static func framed(_ time: Double) -> Double { ((time + 0.001) / 0.04).rounded(.up) * 0.04 }

    @Test(arguments: [false, true])
    func `a gentle schedule makes up a backlog at nine eighths of the stream's speed`(isGentle: Bool) {
        var schedule = LiveSchedule()
        schedule.isGentle = isGentle
        let times = (0..<100).map { MediaTime(.milliseconds(9 * $0)) }
        for time in times {
            _ = schedule.arrived(time, by: .realTime, now: .zero + .seconds(1), isBlocked: false)
        }
        var now = Instant.zero + .seconds(1)
        let departures = times.map { time in
            now = max(now, schedule.departure(of: time, by: .realTime))
            schedule.departed(time, by: .realTime, now: now)
            return now
        }
        #expect(departures[11] - departures[10] == .microseconds(isGentle ? 8000 : 2250))
    }

    @Test func `the packets of a frame are spread, unless bursts do no harm`() {
        let smooth = Run(.realTime, seconds: 20) { ($0, Self.framed($0)) }
        #expect(
            smooth.pause(in: 1..<19) < 0.011 && smooth.delay(in: 0..<20) < 0.041 && smooth.corrections == [])
        #expect(
            Run(.realTime, seconds: 20, isSmooth: false) { ($0, Self.framed($0)) }.delay(in: 1..<20) < 0.001)
    }

    @Test func `the delay of a short hiccup is taken back without a report`() {
        let run = Run(.realTime, seconds: 30) { ($0, (15..<15.3).contains($0) ? 15.3 : $0) }
        #expect(run.delay(in: 22..<30) < 0.01 && run.corrections == [])
    }

    @Test func `what probing has read is sent early, without a report`() {
        let run = Run(.realTime, seconds: 30) { ($0, max(3, $0)) }
        #expect(run.delay(in: 9..<30) < 0.01 && run.corrections == [])
    }

    @Test(arguments: [Delivery.realTime, .server, .pipe], [0.01, 0.001])
    func `the delay returns to normal after a stall`(delivery: Delivery, interval: Double) {
        let run = Run(delivery, seconds: 50, interval: interval) { ($0, (10..<18).contains($0) ? 18 : $0) }
        #expect(run.delay(in: 30..<50) < 0.06, "\(run.delay(in: 30..<50))")
        guard case .stall(let span) = run.corrections.first else { return #expect(Bool(false), "no stall") }
        #expect(abs(span.count - 8_000_000_000) < 20_000_000)
    }

    /// The muxer fills the gap with clock references, seven in a datagram.
    @Test(arguments: [Delivery.realTime, .server, .pipe])
    func `a dropout leaves no delay, however often it comes`(delivery: Delivery) {
        let run = Run(delivery, seconds: 100) { time in
            let phase = time.truncatingRemainder(dividingBy: 20)
            guard phase >= 12 else { return (time, time) }
            return Int((time * 100).rounded()) % 28 == 0 ? (time, time - phase + 20) : nil
        }
        #expect(run.delay(in: 0..<100) < 0.6 && run.delay(in: 86..<92) < 0.06)
    }

    @Test(arguments: [1.25, 1.002, 5, 0.8])
    func `a wrong clock builds up no delay`(rate: Double) {
        #expect(Run(.realTime, seconds: 300) { ($0 * rate, $0) }.delay(in: 0..<300) < 1.5)
    }

    @Test func `a server with a fast clock builds up no delay either`() {
        #expect(Run(.server, seconds: 300, interval: 0.04) { ($0 * 1.25, $0) }.delay(in: 30..<300) < 1.5)
    }

    @Test(arguments: [(Delivery.server, 20.0), (.server, 3), (.pipe, 20), (.pipe, 1.3)])
    func `a source that is ahead is paced by its timestamps`(delivery: Delivery, speed: Double) {
        let run = Run(delivery, seconds: 120) { ($0, $0 / speed) }
        #expect(abs((run.packets.last?.departure ?? 0) - 120) < 0.1 && run.corrections == [])
    }

    @Test func `a server's first burst stays as a buffer`() {
        let run = Run(.server, seconds: 60) { ($0, (30..<33).contains($0) ? 29 : max(0, $0 - 4)) }
        #expect(run.pause(in: 0..<59) < 0.011 && run.corrections == [])
    }

    @Test func `a source that comes in bursts is smoothed after the second`() {
        let run = Run(.realTime, seconds: 200, interval: 0.02) {
            ($0, $0 < 10 ? $0 : ($0 / 4).rounded(.up) * 4)
        }
        #expect(run.pause(in: 30..<195) < 0.1 && run.delay(in: 0..<200) < 4.6)
    }

    /// The clock gains 0.3 %. Each hour has a stall, a step of the clock, and a restart of the source.
    @Test func `over a day the delay is bounded and returns to normal`() {
        var random = PRNG(seed: 5)
        let run = Run(.realTime, seconds: 86_400, interval: 0.1) { time in
            let (hours, phase) = ((time / 3600).rounded(.down), time.truncatingRemainder(dividingBy: 3600))
            if (2400..<2420).contains(phase) { return nil }
            let shift = hours * -13 + (phase >= 1200 ? 7 : 0) - (phase >= 2400 ? 20 : 0)
            let arrival = (600..<610).contains(phase) ? time - phase + 610 : time
            return (time * 1.003 + shift, arrival + Double(random.below(30)) / 1000)
        }
        #expect(run.delay(in: 0..<86_400) < 1)
        let late = run.packets.count { $0.departure - $0.arrival > 0.15 }
        #expect(late < 24 * 300, "\(late)")
    }
}
