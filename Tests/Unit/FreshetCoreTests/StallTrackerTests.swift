import FreshetCore
import Testing

@Suite struct StallTrackerTests {
    private static let limit = Nanoseconds.milliseconds(50)

    private static func at(_ milliseconds: Double) -> Instant {
        Instant(nanoseconds: 1_000_000_000 + Int64(milliseconds * 1e6))
    }

    /// A packet a millisecond from `first` to `last`.
    private static func feed(_ tracker: inout StallTracker, _ first: Int, _ last: Int) {
        for index in first...last { tracker.noteArrival(at(Double(index)), sequence: Int64(index)) }
    }

    private static func span(_ tracker: StallTracker, since begin: Double, now: Double) -> Double {
        Double((tracker.span(since: at(begin)) + tracker.silence(at: at(now), limit: limit)).count)
            / 1e6
    }

    @Test func aStreamThatFlowsNeverStandsStill() {
        var tracker = StallTracker()
        #expect(Self.span(tracker, since: 0, now: 100) == 0)
        Self.feed(&tracker, 0, 1_000)
        #expect(Self.span(tracker, since: 0, now: 1_000.5) == 0)
    }

    @Test func silenceCountsForWhatWasMissingBeforeIt() {
        var tracker = StallTracker()
        Self.feed(&tracker, 0, 100)
        for index in 130...200 {
            tracker.noteArrival(Self.at(Double(index)), sequence: Int64(index - 29))
        }
        #expect(Self.span(tracker, since: 90, now: 200) == 30)
        #expect(Self.span(tracker, since: 110, now: 200) == 20)
        #expect(Self.span(tracker, since: 130, now: 200) == 0)
    }

    @Test func packetsLostOnTheWayAreNoSilence() {
        var tracker = StallTracker(stride: 2)
        for index in 0...300 where !(100..<130 ~= index) {
            tracker.noteArrival(Self.at(Double(index)), sequence: Int64(index * 2))
        }
        #expect(Self.span(tracker, since: 90, now: 300) == 0)
    }

    @Test func `a repair that comes where packets in a row are lost ends no silence`() {
        var tracker = StallTracker()
        // Two of the stream's packets are lost again and again, and a repair comes when the second would have.
        for index in 0...900 where index % 100 < 98 {
            tracker.noteArrival(Self.at(Double(index)), sequence: Int64(index))
            guard index % 100 == 97 else { continue }
            tracker.noteArrival(Self.at(Double(index) + 2.2), sequence: Int64(index - 20))
        }
        #expect(Self.span(tracker, since: 0, now: 900) == 0)
    }

    @Test func silenceCountsWhileItLastsAndNoLongerThanTheLimit() {
        var tracker = StallTracker()
        Self.feed(&tracker, 0, 100)
        #expect(Self.span(tracker, since: 90, now: 120) == 20)
        #expect(Self.span(tracker, since: 90, now: 10_000) == 50)
    }

    @Test func aFrameAtATimeIsNoStall() {
        var tracker = StallTracker()
        for picture in 0..<100 {
            for packet in 0..<30 {
                let arrival = Self.at(Double(picture * 40) + Double(packet) / 100)
                tracker.noteArrival(arrival, sequence: Int64(picture * 30 + packet))
            }
        }
        #expect(Self.span(tracker, since: 3_500, now: 3_999) == 0)
        // One that is ten pictures late is.
        #expect(Self.span(tracker, since: 3_950, now: 4_360) > 0)
    }

    @Test func whoIsCalledLateStoodStillAndWhatArrivedMeanwhileCountsOnce() {
        var tracker = StallTracker()
        Self.feed(&tracker, 0, 100)
        tracker.noteCall(at: Self.at(100.9), due: Self.at(100))
        #expect(Self.span(tracker, since: 90, now: 100.9) == 0)
        tracker.noteCall(at: Self.at(140), due: Self.at(100))
        tracker.noteArrival(Self.at(139), sequence: 101)
        #expect(Self.span(tracker, since: 90, now: 140) == 40)
    }

    @Test func onlyTheLastOnesAreRemembered() {
        var tracker = StallTracker()
        for index in 1...20 {
            tracker.noteCall(at: Self.at(Double(index * 100 + 10)), due: Self.at(Double(index * 100)))
        }
        #expect(Self.span(tracker, since: 0, now: 2_011) == 80)
    }
}
