import Testing

@testable import FreshetMedia

@Suite struct FrameRingTests {
    let stream: [UInt8]

    init() throws {
        let clips = try Clips()
        defer { withExtendedLifetime(clips) {} }
        stream = try Clips.read(clips.show("a.ts", seconds: 6, "-an"))
    }

    @Test func `an output that reads nothing costs the others no frame, and goes on at a keyframe`() throws {
        let bench = try LiveBench(byteLimit: stream.count / 2)
        var slow: [Bool] = []
        var quickCount = 0
        bench.watch { slow.append($0.sample.isKeyframe) }
        let stalled = bench.outputs.removeLast()
        bench.watch { _ in quickCount += 1 }
        try bench.play(stream)
        bench.outputs.append(stalled)
        try bench.finish()
        #expect(quickCount == 150 && slow.count == 25 && slow.first == true)
    }

    @Test(arguments: [true, false])
    func `a later output starts at the newest keyframe, and HLS in the history`(keepsHistory: Bool) throws {
        let bench = try LiveBench()
        bench.ring.setKeepsHistory(keepsHistory)
        try bench.play(stream)
        var frameCount = 0
        var milliseconds = 0
        bench.watch { _ in frameCount += 1 }
        bench.outputs.append(
            try .hls(
                of: bench.ring, variants: { [] }, deliver: { milliseconds += $0.milliseconds },
                report: { _ in }))
        try bench.finish()
        #expect(frameCount == 25 && milliseconds == (keepsHistory ? 6000 : 1000))
    }
}
