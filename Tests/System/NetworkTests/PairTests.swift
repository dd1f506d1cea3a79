import Foundation
import TestSupport
import Testing

/// Every kind of source with every kind of destination, in each command.
@Suite(.timeLimit(.minutes(30))) final class PairTests {
    private static let kinds = ["file", "pipe", "rtp", "udp", "rist", "freshet", "srt", "rtmp", "http"]
    /// `name` is a tree of the command's own, for which only `send` and `relay` have an option.
    private static let outputs =
        ["send", "relay", "watch", "record"].flatMap { command in kinds.map { [command, $0] } }
        + [["send", "name"], ["relay", "name"]]

    /// Two minutes of small pictures, and their hashes.
    private static let clip = Task {
        let scratch = try Scratch()
        let recipe = "-v error -f lavfi -i testsrc2=s=96x64:r=25:d=120 -c:v libx264 -preset ultrafast -g 5"
        _ = try await run(
            "ffmpeg", recipe.components(separatedBy: " ") + [scratch.file("in.ts")], within: 120)
        return (scratch, try await Frames.decodedVideo(of: scratch.file("in.ts"))[0].hashes)
    }

    private let scratch: Scratch
    private var peers: [Running] = []

    init() throws { scratch = try Scratch() }

    @discardableResult
    private func start(_ words: String...) throws -> Running {
        let peer = try Running(Freshet.path, words)
        peers.append(peer)
        return peer
    }

    private func waitForServer(at place: Place) async throws {
        let listening = ":\(String(format: "%04X", place.port)) 00000000:0000 0A"
        try await wait(for: "a server", within: 60) { try kernelTable("/proc/net/tcp").contains(listening) }
    }

    /// The URL of the stream at an HTTP `server`, once that has one.
    private func liveStream(at server: String) async throws -> String {
        let url = server + "/stream.ts"
        try await waitForOutput(of: try Running("curl", ["-sI", url]), within: 60) { $0.contains(" 200 ") }
        return url
    }

    /// Starts a source of `clip`, and returns what a command reads it by.
    private func startSource(_ kind: String, of clip: String) async throws -> String {
        let place = kind == "rtp" || kind == "udp" ? Place.group() : Place.local()
        let url = place.url(kind)
        switch kind {
        case "file": return clip
        case "pipe": return "-"
        case "freshet":
            return try await start("send", clip, "--name", "in", "--listen", "127.0.0.1:0").joinURLs()[0]
        case "srt":
            try await place.isHeard(by: try start("send", clip, "--to", url + "?mode=listener"))
            return url
        case "rtmp":
            try start("send", clip, "--to", url + "/live/k")
            return url + "/live/k?listen=1"
        case "http":
            try start("watch", clip, "--out", url)
            return try await liveStream(at: url)
        default:
            try start("send", clip, "--to", url)
            return url
        }
    }

    /// Starts what must listen before the command does, and returns the command's destination.
    private func startDestination(_ kind: String, at place: Place, into file: String) async throws -> String {
        let url = place.url(kind)
        switch kind {
        case "file": return file
        case "pipe": return "-"
        case "http", "name": return url
        case "freshet":
            let coordinator = try start(
                "coordinate", "--listen", "127.0.0.1:\(place.port)", "--stream", "out")
            let pattern = #/(freshet://[^\s']+)&source=[\w-]+/#
            try await wait(for: "the source URL", within: 60) { coordinator.output.contains(pattern) }
            let urls = try #require(coordinator.output.firstMatch(of: pattern))
            try start("record", String(urls.1), file)
            return String(urls.0)
        case "rtmp":
            try start("record", url + "/live/k?listen=1", file)
            try await waitForServer(at: place)
            return url + "/live/k"
        default:
            try await place.isHeard(
                by: try start("record", url + (kind == "srt" ? "?mode=listener" : ""), file))
            return url
        }
    }

    /// The words of the command line that `refusal` recommends, with the secrets that it masks.
    private func remedy(in refusal: Outcome, for given: [String]) async throws -> [String] {
        try #require(refusal.status == 2 && refusal.errorLines.count == 1, "\(refusal)")
        let line = try #require(refusal.errors.firstMatch(of: /; use: freshet (.*)/), "\(refusal)").1
        let words = try await run("sh", ["-c", "printf '%s\\n' " + line]).output.split(separator: "\n")
        return words.map { word in
            word.contains("***")
                ? given.first { $0.hasPrefix(word.prefix { $0 != "*" }) } ?? "" : String(word)
        }
    }

    @Test(arguments: kinds, outputs)
    func `a pair works, or is refused with a command line that works`(source: String, output: [String])
        async throws
    {
        let (media, hashes) = try await PairTests.clip.value
        let clip = media.file("in.ts")
        let kind = output[1]
        let place = kind == "rtp" || kind == "udp" ? Place.group() : Place.local()
        let file = scratch.file("it's $out.ts")
        let destination = try await startDestination(kind, at: place, into: file)
        var words = [output[0], try await startSource(source, of: clip)]
        let option = ["send": ["--to"], "relay": ["--to"], "watch": ["--out"]][output[0]] ?? []
        words += kind == "name" ? ["--name", "out", "--listen", "127.0.0.1:0"] : option + [destination]
        if try await run(Freshet.path, words + ["--dry-run"], within: 60).status != 0 {
            words = try await remedy(in: try await run(Freshet.path, words, within: 60), for: words)
        }
        let command = try Running(Freshet.path, words, input: clip, output: kind == "pipe" ? file : nil)
        if kind == "name" { try start("record", try await command.joinURLs()[0], file) }
        if kind == "http" { try start("record", try await liveStream(at: destination), file) }
        try await wait(for: "2 s of the stream: \(command.errors) \(peers.map(\.errors))", within: 90) {
            fileSize(file) > fileSize(clip) / 60
        }
        let outcome = try await command.stop(within: 60)
        #expect(outcome.status == 0, "\(outcome)")
        let pictures = try #require(await Frames.decodedVideo(of: file).first).hashes
        #expect(Set(pictures).intersection(hashes).count >= 25, "\(outcome)")
    }
}
