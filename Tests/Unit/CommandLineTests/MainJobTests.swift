import TestSupport
import Testing

/// The job of the README, with three processes on the loopback interface.
struct MainJobTests {
    @Test func `a clip is sent to a group, relayed to another and recorded with every frame`() async throws {
        let scratch = try Scratch()
        let clip = TestMedia.clip("clip.mp4")
        let recording = scratch.file("show.mkv")
        let first = Place.group()
        let second = Place.group()
        let recorder = try await Freshet.startReceiver(
            "record", second.url(), recording, "--stats", scratch.file("stats"), listeningOn: second)
        let relay = try await Freshet.startReceiver(
            "relay", first.url(), "--to", second.url(), listeningOn: first)
        let sender = try Freshet.start("send", clip, "--to", first.url())
        for process in [sender, relay, recorder] {
            let outcome = try await process.end(within: 120)
            try #require(outcome.status == 0, "\(outcome)")
        }
        for frames in [Frames.decodedVideo, Frames.codedAudio] {
            let sent = try await frames(clip).map(\.hashes)
            let recorded = try await frames(recording).map(\.hashes)
            #expect(sent.count == 1 && sent[0].count > 100)
            #expect(recorded == sent)
        }
        #expect(try Statistics(scratch.file("stats"))["lost"] == 0)
    }
}
