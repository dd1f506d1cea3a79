import FreshetCore
import FreshetWire

/// Says how many packets to send by when, for frames that each have an earliest time and a deadline.
///
/// The two times bound the number of packets sent from above and from below. The shortest path between the bounds has the
/// lowest peak rate (Salehi, Zhang, Kurose and Towsley, "Supporting stored video", 1998):
///
/// ```
///  packets │          ┌───╱──┘   upper bound: the frames that may have begun
///          │     ┌────┘ ╱ ┌──
///          │     │    ╱   │      lower bound: the frames that must be whole
///          │ ────┘__╱─────┘
///          └────────────────── time
/// ```
///
/// A decoder's buffer whose size is known is a second upper bound. The deadlines go before it.
///
/// Times are ticks of 27 MHz, and rates are packets per tick.
struct SmoothingSchedule: ~Copyable {
    /// What is left to send of one frame.
    struct Frame: Equatable {
        var earliest: Int64
        var deadline: Int64
        var packetCount: Int
    }

    private struct Point {
        var time: Int64
        var packetCount: Double
    }

    private static let payloadByteCount = TSPacket.byteCount - 4

    /// The frames in their order. Neither of their times may fall from one frame to the next.
    var frames: FixedRing<Frame>
    var decoder = DecoderBuffer()

    init(capacity: Int) { frames = FixedRing(capacity: capacity) }

    /// The packets that must have been sent by `time`.
    func dueCount(by time: Int64) -> Int { packetCount { $0.deadline <= time } }

    /// The packets that may have been sent before `time`.
    func releasedCount(before time: Int64) -> Int {
        let count = packetCount { $0.earliest < time }
        guard var free = decoder.freeByteCount else { return count }
        for index in 0..<decoder.frames.count {
            guard decoder.frames[index].time <= time else { break }
            free += decoder.frames[index].byteCount
        }
        return min(count, max(0, free) / SmoothingSchedule.payloadByteCount)
    }

    /// The packets of the first `frameCount` frames.
    func packetCount(ofFirst frameCount: Int) -> Int {
        (0..<min(frameCount, frames.count)).reduce(0) { $0 + frames[$1].packetCount }
    }

    private func packetCount(while includes: (Frame) -> Bool) -> Int {
        var count = 0
        for index in 0..<frames.count {
            guard includes(frames[index]) else { break }
            count += frames[index].packetCount
        }
        return count
    }

    /// The packets that the shortest path sends from `start` to `end`.
    func shortestPath(from start: Int64, to end: Int64) -> Double {
        var point = Point(time: start, packetCount: 0)
        while true {
            point.packetCount = max(point.packetCount, Double(dueCount(by: point.time)))
            guard point.time < end, let next = corner(after: point) else { return point.packetCount }
            if next.time > end {
                let share = Double(end - point.time) / Double(next.time - point.time)
                return point.packetCount + share * (next.packetCount - point.packetCount)
            }
            point = next
        }
    }

    /// Where the shortest path from `origin` next touches a bound; `nil` if nothing is left to send.
    private func corner(after origin: Point) -> Point? {
        var lower: (point: Point?, rate: Double) = (nil, 0)
        var upper: (point: Point?, rate: Double) = (nil, .infinity)
        var due = (index: 0, packetCount: 0)
        var released = (index: 0, packetCount: 0)
        var decoded = (
            index: decoder.size == nil ? decoder.frames.count : 0, free: decoder.freeByteCount ?? 0
        )
        while due.index < frames.count {
            let releaseTime = released.index < frames.count ? frames[released.index].earliest : .max
            let decodingTime =
                decoded.index < decoder.frames.count ? decoder.frames[decoded.index].time : .max
            let isUpper = min(releaseTime, decodingTime) <= frames[due.index].deadline
            let point: Point
            if isUpper, decodingTime < releaseTime {
                let count = max(due.packetCount, decoded.free / SmoothingSchedule.payloadByteCount)
                point = Point(time: decodingTime, packetCount: max(origin.packetCount, Double(count)))
                decoded.free += decoder.frames[decoded.index].byteCount
                decoded.index += 1
            } else if isUpper {
                let count = max(origin.packetCount, Double(released.packetCount))
                point = Point(time: frames[released.index].earliest, packetCount: count)
                released.packetCount += frames[released.index].packetCount
                released.index += 1
            } else {
                due.packetCount += frames[due.index].packetCount
                point = Point(time: frames[due.index].deadline, packetCount: Double(due.packetCount))
                due.index += 1
            }
            guard point.time > origin.time else { continue }
            let rate = (point.packetCount - origin.packetCount) / Double(point.time - origin.time)
            if isUpper {
                if rate < lower.rate { return lower.point }
                if rate <= upper.rate { upper = (point, rate) }
            } else {
                if rate > upper.rate { return upper.point }
                if rate >= lower.rate { lower = (point, rate) }
            }
        }
        return lower.point
    }

    /// The lowest constant rate from `start` on that meets every later deadline.
    func leastRate(from start: Int64) -> Double {
        var rate = 0.0
        var count = 0
        for index in 0..<frames.count {
            count += frames[index].packetCount
            let time = frames[index].deadline - start
            if time > 0 { rate = max(rate, Double(count) / Double(time)) }
        }
        return rate
    }

    /// By how much the latest frame misses its deadline if all are sent at `rate` from `start` on, up to `limit`. It is
    /// negative if all have time to spare, and `nil` without frames.
    func lateness(atRate rate: Double, from start: Int64, limit: Int64) -> Int64? {
        var worst: Double?
        var count = 0
        for index in 0..<frames.count where frames[index].packetCount > 0 {
            count += frames[index].packetCount
            let lateness = Double(count) / rate - Double(frames[index].deadline - start)
            worst = max(worst ?? lateness, lateness)
        }
        return worst.map { Int64(min($0, Double(limit))) }
    }
}
