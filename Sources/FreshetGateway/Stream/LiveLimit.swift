internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// How far back one viewer may reach in a stream's live buffers.
package struct LiveLimit: Equatable, Sendable {
    /// Anybody may see all that the buffers have.
    package static let unlimited = LiveLimit(times: [])

    /// A time that is so near counts as now. A token's time is rounded, and may be by another host's clock.
    private static let toleranceMilliseconds: Int64 = 2000

    private let times: [Int64]

    /// A limit at the latest of `times`, which are in Unix milliseconds. While one of them is still to come, the viewer can
    /// only watch live.
    package init(times: [Int64]) { self.times = times.filter { $0 > 0 } }

    /// The earliest time on the monotonic clock. Who can only watch live reaches back by `window`.
    func earliest(at now: Instant, window: Nanoseconds = ArrivalStamps.pause) -> Instant {
        let wall = WallClock.milliseconds
        let ages: [Nanoseconds] = times.map { time in
            time <= wall + Self.toleranceMilliseconds ? .milliseconds(max(0, wall - time)) : window
        }
        return ages.min().map { max(.zero, now - $0) } ?? .zero
    }
}

/// Finds from which keyframe on one viewer may have a stream.
struct StartLimit {
    private let earliest: Instant
    private var known: Instant?

    /// That of a viewer who asks now.
    init(_ limit: LiveLimit) {
        earliest = limit.earliest(at: MonotonicClock.now)
        if earliest == .zero { known = .zero }
    }

    /// The earliest arrival of that keyframe in the stream of `board`; `nil` until that can be told.
    mutating func time(on board: StreamBoard) -> Instant? {
        known = known ?? board.earliestStart(since: earliest)
        return known
    }
}
