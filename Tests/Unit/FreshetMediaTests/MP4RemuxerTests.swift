import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct MP4RemuxerTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// The MP4 of `stream`, and its notices.
    private func remux(_ stream: [UInt8]) throws -> (path: String, notices: [String]) {
        let bench = try LiveBench()
        var bytes: [UInt8] = []
        var notices: [String] = []
        let output = try LiveOutput.mp4(of: bench.ring) {
            bytes += $0
            return true
        } report: {
            notices.append($0)
        }
        bench.outputs = [output]
        try bench.play(stream)
        try bench.finish()
        return (try clips.write("out.mp4", bytes), notices)
    }

    private func clip() throws -> String {
        let sources = "-f lavfi -i testsrc2=s=160x120:r=25:d=3 -f lavfi -i sine=f=440:r=48000:d=3"
        return try clips.make("first.ts", "\(sources) \(Clips.h264) -c:a aac")
    }

    @Test func `a source that comes back with other streams ends the work, what it had is whole`() throws {
        let first = try clip()
        let second = try clips.show("second.ts", size: "320x240", "-mpegts_start_pid 512")
        let (output, notices) = try remux(Clips.read(first) + Clips.read(second))
        #expect(notices.count == 1 && notices[0].hasSuffix("its clients must connect again"))
        #expect(try Contents(output).pictures == Contents(first).pictures)
    }

    @Test func `a stream that is joined long before a keyframe gets its picture`() throws {
        let stream = try Clips.read(try clips.show("long.ts", seconds: 10, "-g 200"))
        #expect(try Probe.frameCount("v", [remux(Array(stream.dropFirst(188 * 50))).path]) == 50)
    }

    @Test func `a fragment has the arrival of its keyframe, however long that waits for the audio`() throws {
        let sources = "-f lavfi -i testsrc2=s=160x120:r=25:d=3 -f lavfi -i sine=r=48000:d=3"
        let clip = try clips.make("a.ts", "\(sources) \(Clips.h264) -g 5 -bf 0 -c:a aac")
        let (keyframes, fragments) = try arrivals(of: Clips.read(clip))
        #expect(keyframes.count == 15 && fragments == keyframes)
    }

    @Test(arguments: ["aac", "s302m -strict -2 -ac 2"])
    func `fragments of audio alone have rising arrivals, also if it is transcoded`(codec: String) throws {
        let clip = try clips.make("a.ts", "-f lavfi -i sine=r=48000:d=6 -c:a \(codec)")
        let fragments = try arrivals(of: Clips.read(clip)).fragments.compactMap { $0 }
        #expect(fragments.count > 2 && !fragments.contains(.zero))
        #expect(fragments == fragments.sorted() && fragments.first != fragments.last)
    }

    /// When the video's keyframes of `stream` have come, and the time that each fragment gets.
    private func arrivals(of stream: [UInt8]) throws -> (keyframes: [Instant?], fragments: [Instant?]) {
        let bench = try LiveBench()
        let arrivals = FragmentArrivals()
        var keyframes: [Instant?] = []
        var fragments: [Instant?] = []
        bench.watch { if $0.track.isVideo, $0.sample.isKeyframe { keyframes.append($0.sample.arrival) } }
        let output = try LiveOutput.mp4(of: bench.ring, arrivals: arrivals) { bytes in
            for _ in Array(bytes).ranges(of: Array("mdat".utf8)) {
                fragments.append(arrivals.take(isStart: true))
            }
            return true
        } report: { _ in
        }
        bench.outputs.append(output)
        var now = Instant.zero
        try bench.play(stream) { _ in
            now = now + .milliseconds(1)
            bench.ring.noteArrival(now, keyframeCount: 0)
        }
        try bench.finish()
        return (keyframes, fragments)
    }

    @Test(arguments: [256, 512])
    func `a source that comes back with the same coding goes on`(pid: Int) throws {
        let first = try clip()
        let second = try clips.make("second.ts", "-i \(first) -c copy -mpegts_start_pid \(pid)")
        let output = try remux(Clips.read(first) + Clips.read(second)).path
        #expect(try Contents.times(output, 0).count == 150)
    }
}
