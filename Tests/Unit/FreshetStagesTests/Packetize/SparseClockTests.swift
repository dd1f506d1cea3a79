import FreshetCore
import FreshetStages
import Testing

@Suite struct SparseClockTests {
    /// By how many milliseconds a frame leaves before or after its time at most, and how often the clock has jumped.
    private func error(of video: MadeVideo) -> (milliseconds: Double, jumpCount: Int) {
        var packetizer = TSPacketizer(TSPacketizer.Configuration())
        let made = PacketizerDrive().run(video.bytes, through: &packetizer)
        let frames = Decoded(video.bytes).frames[video.hasVideo ? 256 : 257, default: []]
        // Rare PCRs show only after a second, and a datagram has several small frames.
        let leads = frames.dropFirst(60).map {
            $0.due - Double(made.infos[$0.first / 7].mediaTime.ticks) / 27_000
        }
        return (leads.map { abs($0 - Double(video.lead) / 27_000) }.max() ?? .infinity, packetizer.jumpCount)
    }

    @Test(arguments: [13, 25, 50, 125, 400, 100_000], [true, false])
    func `frames leave at their times between rare PCRs`(period: Int, hasVideo: Bool) {
        var video = MadeVideo()
        video.lead = 700 * 27_000
        video.referencePeriod = period
        video.hasVideo = hasVideo
        video.add(seconds: 24, keyframe: 90_000, other: 100)
        let (milliseconds, jumpCount) = error(of: video)
        #expect(milliseconds < 100 && jumpCount == 0)
    }

    @Test func `a pause of a variable-rate stream keeps its length`() {
        var video = MadeVideo()
        video.add(seconds: 4, keyframe: 90_000, other: 2000)
        video.time += 5 * 27_000_000
        video.add(seconds: 4, keyframe: 90_000, other: 2000)
        var packetizer = TSPacketizer(TSPacketizer.Configuration())
        let made = PacketizerDrive().run(video.bytes, through: &packetizer)
        let seconds =
            Double(made.infos[made.infos.count - 1].mediaTime.ticks - made.infos[0].mediaTime.ticks) / 27e6
        #expect(abs(seconds - 13) < 0.1 && packetizer.jumpCount == 0)
    }
}
