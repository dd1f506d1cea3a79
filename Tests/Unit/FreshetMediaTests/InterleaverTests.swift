import Testing

@testable import FreshetMedia

@Suite struct InterleaverTests {
    /// Passes frames, each a track and a millisecond, and returns the times released after each. Track 2 has subtitles.
    private func pass(_ frames: [(Int, Int)], timesOut: Bool = true, byteCount: Int = 0) -> [[Int]] {
        var interleaver = Interleaver<Int>()
        for track in 0...1 { interleaver.setTimeout(.init(first: 1_000_000, later: 1_000_000), track: track) }
        return frames.map { track, time in
            interleaver.append(
                time, track: track, time: Int64(time) * 1000, byteCount: byteCount, isPlayed: track < 2)
            var ready: [Int] = []
            while let next = interleaver.pop(timesOut: timesOut) { ready.append(next) }
            return ready
        }
    }

    @Test func `tracks that come together wait for no subtitle, and a subtitle waits for its time`() {
        #expect(
            pass([(0, 0), (1, 0), (2, 60), (0, 40), (1, 40), (0, 80), (1, 80)]) == [
                [], [0, 0], [], [], [40, 40], [], [60, 80, 80],
            ])
    }

    @Test func `a track that has lagged once is awaited for as long from then on`() {
        let frames = (0..<4).flatMap { burst in
            [0, 1].flatMap { track in (0..<40).map { (track, burst * 4000 + $0 * 100) } }
        }
        let later = pass(frames).joined().filter { $0 >= 4000 }
        #expect(later.count == 240 && later == later.sorted())
    }

    @Test func `a track counts as lagging until it has caught up or timed out`() {
        var interleaver = Interleaver<Int>()
        for track in 0...1 { interleaver.setTimeout(.init(first: 1000, later: 1000), track: track) }
        let frames: [(track: Int, time: Int64)] = [(0, 500), (1, 0), (1, 450), (0, 900), (1, 500), (0, 2000)]
        let lags = frames.map { frame in
            interleaver.append(0, track: frame.track, time: frame.time, byteCount: 0, isPlayed: true)
            while interleaver.pop() != nil {}
            return interleaver.awaitsLaggingTrack(tolerance: 100)
        }
        #expect(lags == [true, true, false, false, true, false])
    }

    @Test func `an absent track is awaited for its timeout, and never beyond the limits`() {
        let video = (0..<40).map { (0, $0 * 1000) }
        #expect(pass(video).firstIndex { !$0.isEmpty } == 2)
        #expect(pass(video, timesOut: false).firstIndex { !$0.isEmpty } == 31)
        #expect(pass(video, timesOut: false, byteCount: 10 << 20).firstIndex { !$0.isEmpty } == 6)
    }
}
