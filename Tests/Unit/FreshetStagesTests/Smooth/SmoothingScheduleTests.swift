import FreshetCore
import FreshetWire
import TestSupport
import Testing

@testable import FreshetStages

@Suite struct SmoothingScheduleTests {
    private typealias Frame = SmoothingSchedule.Frame

    private func draw(seed: UInt64) -> [Frame] {
        var random = PRNG(seed: seed)
        let window = Int64(1 + random.below(1000))
        var deadline = window
        return (0..<1 + random.below(120)).map { _ in
            deadline += Int64(random.below(random.chance(1, in: 20) ? 2000 : 60))
            let count = Int(random.below(random.chance(1, in: 15) ? 3000 : 40))
            return Frame(earliest: deadline - window, deadline: deadline, packetCount: count)
        }
    }

    private func schedule(_ frames: [Frame]) -> SmoothingSchedule {
        var schedule = SmoothingSchedule(capacity: frames.count)
        for frame in frames { schedule.frames.append(frame) }
        return schedule
    }

    /// No schedule has a lower peak: the frames from one to another must fit between the first's release and the last's
    /// deadline.
    private func leastPeak(_ frames: [Frame]) -> Double {
        var peak = 0.0
        for first in frames.indices {
            var count = 0
            for frame in frames[first...] {
                count += frame.packetCount
                peak = max(peak, Double(count) / Double(frame.deadline - frames[first].earliest))
            }
        }
        return peak
    }

    @Test(arguments: TestSize.first(50, of: UInt64(1)...200))
    func `the shortest path stays between its two bounds, and has the lowest peak`(seed: UInt64) {
        let frames = draw(seed: seed)
        let schedule = schedule(frames)
        let times = Set(frames.flatMap { [$0.earliest, $0.deadline] } + [0]).sorted()
        let sent = times.map { schedule.shortestPath(from: 0, to: $0) }
        let isBetween = zip(times, sent).allSatisfy { time, count in
            let due = frames.filter { $0.deadline <= time }.map(\.packetCount).reduce(0, +)
            let released = frames.filter { $0.earliest < time }.map(\.packetCount).reduce(0, +)
            return count >= Double(due) - 1e-6 && count <= Double(released) + 1e-6
        }
        #expect(isBetween)
        let rates = times.indices.dropFirst().map {
            (sent[$0] - sent[$0 - 1]) / Double(times[$0] - times[$0 - 1])
        }
        let peak = leastPeak(frames)
        #expect(rates.allSatisfy { $0 >= -1e-9 && $0 <= peak + 1e-9 })
    }

    @Test func `the least rate meets every deadline, and a lower one misses one`() {
        let schedule = schedule([
            Frame(earliest: 0, deadline: 100, packetCount: 50),
            Frame(earliest: 0, deadline: 200, packetCount: 250),
        ])
        #expect(schedule.leastRate(from: 0) == 1.5)
        #expect(schedule.lateness(atRate: 1.5, from: 0, limit: 1000) == 0)
        #expect(schedule.lateness(atRate: 1, from: 0, limit: 1000) == 100)
        #expect(schedule.lateness(atRate: 0, from: 0, limit: 1000) == 1000)
    }

    @Test(arguments: TestSize.first(25, of: UInt64(1)...100))
    func `the path overflows a decoder's buffer only to meet a deadline`(seed: UInt64) {
        let frames = draw(seed: seed)
        var schedule = schedule(frames)
        for frame in frames {
            schedule.decoder.beginFrame(at: frame.deadline + 50)
            schedule.decoder.extendFrame(by: 184 * frame.packetCount)
        }
        schedule.decoder.resize(to: 184 * 200)
        func count(dueBy time: Int64) -> Int {
            frames.filter { $0.deadline <= time }.map(\.packetCount).reduce(0, +)
        }
        for time in frames.map({ $0.deadline + 50 }) {
            let sent = schedule.shortestPath(from: 0, to: time)
            #expect(sent >= Double(count(dueBy: time)) - 1e-6)
            #expect(sent <= Double(max(count(dueBy: time), 200 + count(dueBy: time - 51))) + 1e-6)
        }
    }
}
