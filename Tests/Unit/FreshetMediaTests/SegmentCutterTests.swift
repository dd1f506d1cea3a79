import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SegmentCutterTests {
    private typealias Cutter = SegmentCutter<Void>

    private static func frame(_ milliseconds: Int, isVideo: Bool = true, isKey: Bool = true) -> Cutter.Frame {
        Cutter.Frame(
            payload: (), time: Int64(milliseconds) * 1000, duration: isVideo ? 40_000 : 20_000,
            byteCount: 1000,
            isLeading: isVideo, isKeyframe: isKey)
    }

    /// Video of 25 frames a second over `times`, and audio that arrives `audioLead` ms ahead of it.
    private static func frames(
        _ times: Range<Int>, audioLead: Int = 0, isKey: (_ milliseconds: Int) -> Bool
    ) -> [Cutter.Frame] {
        stride(from: times.lowerBound, to: times.upperBound, by: 40).flatMap { time in
            [frame(time, isKey: isKey(time))] + [0, 20].map { frame(time + $0 + audioLead, isVideo: false) }
        }
    }

    private func cut(_ frames: [Cutter.Frame]) -> [Cutter.Cut] {
        var cutter = Cutter()
        return frames.flatMap { cutter.take($0) } + cutter.finish(isWhole: true)
    }

    private func milliseconds(_ cuts: [Cutter.Cut]) -> [Int] { cuts.map { $0.times.count / 1000 } }

    @Test(arguments: UInt64(1)...20)
    func `segments fit the target duration and lose no frame, whatever the keyframes`(seed: UInt64) throws {
        var random = PRNG(seed: seed)
        let lead = Int(random.below(1400)) - 700
        let frames = Self.frames(0..<60_000, audioLead: lead) { _ in random.chance(1, in: seed * seed) }
        let start = try #require(frames.first { $0.isLeading && $0.isKeyframe }).time
        let cuts = cut(frames)
        #expect(cuts[0].startsWithKeyframe && cuts[0].times.lowerBound == start)
        #expect(cuts.map(\.isDiscontinuous) == cuts.indices.map { $0 == 0 })
        #expect(zip(cuts, cuts.dropFirst()).allSatisfy { $0.times.upperBound == $1.times.lowerBound })
        #expect(
            milliseconds(cuts).allSatisfy { $0 < 2500 }
                && milliseconds(cuts).dropLast().allSatisfy { $0 >= 1000 })
        for isLeading in [true, false] {
            let given = frames.filter { $0.isLeading == isLeading && $0.time >= start }
            #expect(
                cuts.flatMap(\.frames).filter { $0.isLeading == isLeading }.map(\.time) == given.map(\.time))
        }
    }

    @Test(arguments: [
        (480, [2400, 2400]), (1000, [2000, 2000]), (1400, [1400, 1400]), (2400, [2400, 2400]),
        (3000, [2000, 1000]), (2600, [1600, 1000]),
    ])
    func `segments end at keyframes where those fit`(interval: Int, expected: [Int]) {
        #expect(Array(milliseconds(cut(Self.frames(0..<9000) { $0 % interval == 0 })).prefix(2)) == expected)
    }

    @Test(arguments: [5200, 60_200, 2600])
    func `after an outage or a step back, a keyframe starts a discontinuity`(
        resumption: Int
    ) {
        let isKey = { (time: Int) in time % 1000 == 0 }
        let cuts = cut(
            Self.frames(0..<3000, isKey: isKey) + Self.frames(resumption..<resumption + 2000, isKey: isKey))
        #expect(cuts.map(\.isDiscontinuous) == [true, false, true])
        #expect(cuts.map(\.startsWithKeyframe) == [true, true, true])
        #expect(milliseconds(cuts).prefix(2) == [2000, 960])
    }

    @Test func `segments go on while the video pauses and the audio does not`() {
        let frames = Self.frames(0..<20_000) { $0 == 0 }.filter { !$0.isLeading || $0.time % 9_000_000 == 0 }
        var cutter = Cutter()
        #expect(frames.prefix { $0.time < 8_000_000 }.flatMap { cutter.take($0) }.count == 2)
        let cuts = cut(frames)
        #expect(cuts.count(where: \.isDiscontinuous) == 1)
        #expect(cuts.flatMap(\.frames).count(where: \.isLeading) == 3)
    }

    @Test func `what is held is bounded without a keyframe, and is found too much when time stands still`() {
        var cutter = Cutter()
        #expect(Self.frames(0..<200_000) { _ in false }.flatMap { cutter.take($0) }.isEmpty)
        #expect(!cutter.isOverfull)
        for _ in 0...CutLimits.frameCount { _ = cutter.take(Self.frame(200_000)) }
        #expect(cutter.isOverfull)
    }
}
