import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct ArrivalStampsTests {
    private var stamps = ArrivalStamps()

    private func second(_ count: Int64) -> Instant { Instant.zero + .seconds(count) }

    private mutating func next(isKeyframe: Bool) -> Instant {
        defer { if isKeyframe { stamps.removeKeyframe() } }
        return stamps.time(isKeyframe: isKeyframe)
    }

    @Test mutating func `frames of a running stream have the time of the last bytes`() {
        stamps.note(second(100), keyframeCount: 1)
        let last = second(100) + .milliseconds(80)
        stamps.note(last, keyframeCount: 0)
        let times = [true, false].map { next(isKeyframe: $0) }
        #expect(times == [last, last])
    }

    @Test mutating func `a keyframe that was held through a short gap keeps its time`() {
        stamps.note(second(100), keyframeCount: 1)
        stamps.note(second(102), keyframeCount: 1)
        let times = [true, false, true].map { next(isKeyframe: $0) }
        #expect(times == [second(100), second(102), second(102)])
    }

    @Test mutating func `frames that were held through a pause keep a time from before it`() {
        stamps.note(second(100), keyframeCount: 1)
        stamps.note(second(101), keyframeCount: 0)
        stamps.note(second(200), keyframeCount: 1)
        let times = [true, false, true, false].map { next(isKeyframe: $0) }
        #expect(times == [second(100), second(101), second(200), second(200)])
    }

    @Test mutating func `a keyframe that the demuxer has dropped long before a pause is not waited for`() {
        stamps.note(second(100), keyframeCount: 1)
        for time in Int64(101)...110 { stamps.note(second(time), keyframeCount: 0) }
        stamps.note(second(200), keyframeCount: 1)
        let time = next(isKeyframe: true)
        #expect(time == second(200))
    }
}
