import Foundation
import TestSupport
import Testing

/// Viewers whose links are too slow or blocked, and what they and `freshet top` say.
@Suite(.timeLimit(.minutes(5)))
struct TreeCongestionTests {
    /// The local addresses of the established TCP connections in the namespace of `process`.
    private func connections(of process: Int32) -> Set<Substring> {
        let table = FileManager.default.contents(atPath: "/proc/\(process)/net/tcp") ?? Data()
        let rows = String(decoding: table, as: UTF8.self).split(separator: "\n").map {
            $0.split(separator: " ")
        }
        return Set(rows.filter { $0[3] == "01" }.map { $0[1] })
    }

    @Test(
        "Viewers on links of half the stream's rate change to their fallback or pause, and a sibling loses nothing",
        .rerunAfterStall
    )
    func slowViewers() async throws {
        let scratch = try Scratch()
        let (input, low) = (
            try await TestMedia.generated("cbr-0.8.ts"), try await TestMedia.generated("cbr-0.2.ts")
        )
        let network = try await EmulatedNetwork(hosts: 4) { host, _ in
            .init(down: host < 2 ? "" : "rate=450k")
        }
        let source = try await TreeSource(
            input, ["--wait-viewers", "3", "--loop"], host: EmulatedNetwork.address(0)
        ) { try network.start(0, Freshet.path, $0) }
        let fallback = "rtp://\(EmulatedNetwork.address(2)):5004"
        let viewers = try [[], ["--fallback", fallback], []].enumerated().map { index, more in
            try network.start(
                index + 1, Freshet.path,
                [
                    "record", source.url, scratch.file("\(index).ts"), "--latency", "800", "--stats",
                    scratch.file("\(index)"),
                ]
                    + more)
        }
        try await wait(for: "congestion", within: 40) {
            viewers[2].errors.contains("congestion: the path from the parent carries 0.")
        }
        let treeConnections = connections(of: viewers[2].identifier)
        // The state has a star once the viewer has also reported its loss.
        try await waitForOutput(of: network.start(0, "top", source.url, "--once")) {
            $0.contains(#/ congested\*? /#)
        }

        try await wait(for: "the fallback", within: 40) {
            viewers[1].errors.contains("changing to the fallback")
        }
        try await wait(for: "the fallback's port") {
            FileManager.default.contents(atPath: "/proc/\(viewers[1].identifier)/net/udp")
                .map { String(decoding: $0, as: UTF8.self).contains(":138C ") } ?? false
        }
        try await network.start(0, "send", low, "--to", fallback).end()
        #expect(try await viewers[1].end().status == 3)
        let sent = try Data(contentsOf: URL(fileURLWithPath: low))
        #expect(scratch.bytes("1.ts").suffix(sent.count) == sent)

        try await wait(for: "the pause", within: 40) { viewers[2].errors.contains("pausing for 10 s") }
        try await viewers[0].stop()
        let first = try Data(contentsOf: URL(fileURLWithPath: input))
        expectOnlyLoss(first + first, scratch.bytes("0.ts").prefix(first.count))
        timing { #expect(scratch.bytes("0.ts").starts(with: first)) }
        let sibling = try Statistics(scratch.file("0"))
        timing { #expect(sibling["lost"] == 0 && sibling["congestedSeconds"] <= 0) }
        // A paused viewer hears of the end from the coordinator's directory.
        try await wait(for: "the connection to the directory") {
            !connections(of: viewers[2].identifier).isSubset(of: treeConnections)
        }
        try await source.process.stop()
        let paused = try await viewers[2].end(within: 40)
        #expect(paused.status == 3 && paused.errors.contains("ended during the pause"), "\(paused)")
        #expect(paused.errors.contains("packets of the stream are missing"), "\(paused)")
    }

    @Test("A viewer without UDP says so; top shows it as starved in 80 columns, scrolls, and quits on q")
    func starved() async throws {
        let scratch = try Scratch()
        let network = try await Namespace()
        let rules =
            "add table inet f; add chain inet f i { type filter hook input priority 0; }; "
            + "add rule inet f i meta l4proto udp drop"
        #expect(try await network.start("nft", [rules]).end().status == 0)
        let source = try await TreeSource(
            try await TestMedia.generated("cbr-0.2.ts"), ["--loop"], network: network)
        let viewers = try (0..<3).map { try source.start(["record", "URL", scratch.file("\($0).ts")]) }
        try await wait(for: "the notice", within: 20) { viewers[0].errors.contains("UDP may be blocked") }

        @discardableResult func tmux(_ words: String...) async throws -> String {
            try await network.start("tmux", ["-S", scratch.file("tmux"), "-f", "/dev/null"] + words).end()
                .output
        }
        func screen(showing text: String) async throws -> [Substring] {
            var shown = ""
            for _ in 0..<100 where !shown.contains(text) {
                try await Task.sleep(for: .milliseconds(200))
                shown = try await tmux("capture-pane", "-pJ")
            }
            #expect(shown.contains(text), "\(shown)")
            return shown.split(separator: "\n")
        }
        let command =
            "timeout --foreground 100 '\(Freshet.path)' top '\(source.url)'; echo status $?; sleep 20"
        try await tmux("new", "-d", "-x", "80", "-y", "6", command)
        let top = try await screen(showing: "3 starved")
        #expect(top.allSatisfy { $0.count <= 80 && !$0.contains(" 1000 ") }, "\(top)")
        #expect(top.contains { $0.contains(" starved ") && $0.contains("127.0.0.1:") }, "\(top)")
        #expect(top.last?.contains("members 1-2 of 4") == true, "\(top)")
        try await tmux("send-keys", "Down")
        _ = try await screen(showing: "members 2-3 of 4")
        try await tmux("send-keys", "End")
        _ = try await screen(showing: "members 3-4 of 4")
        try await tmux("send-keys", "q")
        _ = try await screen(showing: "status 0")
        try await tmux("kill-server")
    }
}
