import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct ChunkTimesTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `video frames follow without a gap, and return to the source's times`(seed: UInt64) {
        var (random, times) = (PRNG(seed: seed), VideoTimes(interval: 33, longest: 1000))
        var (time, end): (Int64, Int64) = (0, 0)
        for index in 0..<600 {
            let placed = times.place(time)
            #expect(placed.time == end && placed.duration > 0)
            end = placed.time + placed.duration
            if index == 599 { #expect(placed == (time, 40)) }
            time += index < 500 && random.chance(1, in: 5) ? Int64(random.below(3000)) - 500 : 40
        }
    }

    @Test func `audio ignores jitter, fills a short gap, drops an overlap and keeps a long gap`() {
        var times = AudioTimes(sampleRate: 48000)
        let placements = [0, 1500, 1800, 6000, 4000, 7000, 30000].map { times.place($0, duration: 1000) }
        #expect(
            placements == [
                .afterGap, .following(time: 1000, count: 1), .following(time: 2000, count: 1),
                .following(time: 3000, count: 4), .following(time: 7000, count: 0),
                .following(time: 7000, count: 1), .afterGap,
            ])
    }
}
