import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FragmentStartTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    @Test func `an MP4 begins without a silent track, which has its place when it comes`() throws {
        let path = try clips.make(
            "a.mp4",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=5 -itsoffset 3.5 -f lavfi -i sine=r=48000:d=1.5 \(Clips.h264)"
                + " -c:a aac")
        var input = try MediaInput(.init(location: path))
        var muxing = SampleMuxer.Options()
        muxing.formatName = "mp4"
        let muxer = try SampleMuxer(muxing)
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        var earlyByteCount = 0
        var hasMore = true
        while hasMore {
            hasMore = try input.read(into: &batch, context: &bench.context)
            while let packet = batch.popFirst() {
                let isEarly = packet.info.mediaTime.ticks < 3 * MediaTime.ticksPerSecond
                try muxer.take(packet)
                muxer.flush()
                if isEarly { earlyByteCount = muxer.unread.count }
            }
        }
        try muxer.finish()
        #expect(earlyByteCount > 10_000)
        let out = try clips.write("b.mp4", Array(muxer.unread))
        #expect(try Contents.times(out, 0).count == 125)
        let audio = try #require(Contents.times(out, 1).first)
        #expect(abs(audio.presentation - 3.5) < 0.05)
    }
}
