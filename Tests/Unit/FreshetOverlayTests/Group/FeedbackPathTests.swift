import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct FeedbackPathTests {
    private static let timing = FeedbackPath.Timing(
        latency: .milliseconds(200), roundTrip: .milliseconds(20), timeout: .milliseconds(25))

    private static func time(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }

    /// The routes of the NACKs for one gap, 25 ms apart, of a routed member that has been answered before.
    private func routes(isStalled: Bool = false, isAnswered: Bool = false, isOneGap: Bool = true)
        -> [FeedbackPath.Route]
    {
        var path = FeedbackPath()
        path.noteSource(isLocal: false, confirms: true)
        path.noteAnswer()
        return (0..<6 as Range<Int64>).map { round in
            let now = Self.time(25 * round)
            let noticed = Self.time(isOneGap ? 0 : 25 * (round - 1))
            let retry = FeedbackPath.Retry(firstNackTime: noticed, deadline: noticed + Self.timing.latency)
            path.noteNack(
                retry: round == 0 ? nil : retry, highest: isStalled ? 0 : round, timing: Self.timing,
                now: now)
            if isAnswered { path.noteAnswer() }
            return path.route(at: now)
        }
    }

    @Test(arguments: [(true, true, FeedbackPath.Route.group), (false, true, .source), (false, false, .both)])
    func `the usual route follows from where the source is and what it can do`(
        isLocal: Bool, confirms: Bool, route: FeedbackPath.Route
    ) {
        var path = FeedbackPath()
        path.noteSource(isLocal: isLocal, confirms: confirms)
        #expect(path.route(at: .zero) == route)
    }

    @Test func `the group is added after three silent rounds in which the stream has flowed`() {
        #expect(routes() == [.source, .source, .source, .both, .both, .both])
        #expect(routes(isStalled: true).allSatisfy { $0 == .source })
        #expect(routes(isAnswered: true).allSatisfy { $0 == .source })
        #expect(routes(isOneGap: false).allSatisfy { $0 == .source })
    }

    @Test(arguments: [false, true])
    func `only losses without any answer show that no path leads back`(isAnswered: Bool) {
        var path = FeedbackPath()
        path.noteSource(isLocal: false, confirms: true)
        for second in 0..<3 as Range<Int64> {
            path.noteNack(
                retry: nil, highest: second, timing: Self.timing, now: Self.time(1000 * second))
            if isAnswered { path.noteAnswer() }
            path.noteLoss(now: Self.time(1000 * second + 200))
        }
        #expect(path.isDead != isAnswered)
        #expect(path.route(at: Self.time(60_000)) == .source)
    }
}
