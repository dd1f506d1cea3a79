import FreshetMedia
import TestSupport
import Testing

/// FFmpeg publishes by RTMP in each video codec that this system's FFmpeg can put into FLV.
struct PublishCodecTests {
    @Test(arguments: ["libx264"] + (FFmpegVersion.readsHEVCInFLV ? ["libx265"] : []))
    func `a published clip is recorded with the same pictures`(encoder: String) async throws {
        let scratch = try Scratch()
        let clip = scratch.file("clip.flv")
        let recording = scratch.file("show.ts")
        let port = Place.local().port
        let encoding = ["-t", "3", "-s", "160x90", "-c:v", encoder, "-g", "25", "-c:a", "aac"]
        let made = try await run(
            "ffmpeg", ["-i", TestMedia.clip("clip.mp4")] + encoding + [clip], within: 120)
        try #require(made.status == 0, "\(made)")
        let channel = "{ source: 'publish', 'publish-key': 'k3y', record: '\(recording)' }"
        let served = try await Served(
            "publish: { rtmp: \(port) }, channels: { show: \(channel) }", in: scratch)
        let url = "rtmp://127.0.0.1:\(port)/show/k3y"
        let publisher = try Running(
            "ffmpeg", ["-re", "-stream_loop", "40", "-i", clip, "-c", "copy", "-f", "flv", url])
        try await wait(for: "the recording: \(served.process.errors)", within: 100) {
            fileSize(recording) > 3 * fileSize(clip)
        }
        #expect(try await served.process.stop().status == 0)
        _ = try await publisher.stop()

        let sent = try await Frames.decodedVideo(of: clip).flatMap(\.hashes)
        let recorded = try await Frames.decodedVideo(of: recording).flatMap(\.hashes)
        #expect(sent.count > 50 && recorded.starts(with: sent), "\(served.process.errors)")
    }
}
