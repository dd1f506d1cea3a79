import Foundation
import TestSupport
import Testing

/// The files of `Pipelines/examples`.
struct ExamplePipelineTests {
    private func example(_ name: String) -> String { Repository.path("Pipelines/examples/\(name).json5") }

    @Test func `the examples carry a clip through a group and a tree to a file and a player`() async throws {
        let scratch = try Scratch()
        let clip = TestMedia.clip("clip.mp4")
        let first = Place.group()
        let second = Place.group()
        let recorder = try await Freshet.startReceiver(
            "run", example("group-to-file"), scratch.file("show.mkv"), "group=\(second.url())",
            listeningOn: second)
        let player = try await Freshet.startReceiver(
            "run", example("group-to-player"), "group=\(first.url())", "latency=5s", listeningOn: first)
        let source = try Freshet.start(
            "run", example("group-to-tree"), "group=\(first.url())", "listen=127.0.0.1:\(Place.local().port)")
        let url = try await source.joinURLs()[0]
        let member = try Freshet.start(
            "run", example("tree-to-group"), url, "group=\(second.url())", "latency=3s")
        try await waitForOutput(of: try Freshet.start("top", url, "--once", "--json"), within: 60) {
            $0.contains(#""role":"viewer""#)
        }
        let sender = try Freshet.start("run", example("file-to-group"), clip, "group=\(first.url())")
        let processes = [sender, source, member, player, recorder]
        #expect(processes.count == Repository.files(below: "Pipelines/examples").count)
        for process in processes {
            let outcome = try await process.end(within: 120)
            try #require(outcome.status == 0 && !outcome.errors.contains("warning"), "\(outcome)")
        }
        let sent = try await Frames.decodedVideo(of: clip).map(\.hashes)
        for path in [scratch.file("show.mkv"), player.outputPath] {
            #expect(try await Frames.decodedVideo(of: path).map(\.hashes) == sent)
        }
    }
}
