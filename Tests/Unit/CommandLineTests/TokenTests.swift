import Foundation
import TestSupport
import Testing

/// A real coordinator refuses the wrong tokens of `freshet token`.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct TokenTests {
    private let scratch: Scratch
    private let listen = "127.0.0.1:\(Place.local().port)"

    init() throws { scratch = try Scratch() }

    private func start(_ words: [String]) throws -> Running {
        try Running(Freshet.path, words, environment: ["XDG_STATE_HOME": scratch.path])
    }

    private func coordinate(_ words: String...) async throws -> (Running, url: String) {
        let running = try start(["coordinate", "--listen", listen, "--stream", "show"] + words)
        try await wait(for: "the coordinator", within: 30) { running.errors.contains("coordinating") }
        return (running, String(running.output.prefix { $0 != "\n" && $0 != "&" }))
    }

    private func token(_ role: String, stream: String = "show", expires: String = "1h") async throws -> String
    {
        let made = try await start(["token", "--stream", stream, "--role", role, "--expires", expires]).end()
        try #require(made.status == 0, "\(made)")
        return made.output.trimmingCharacters(in: .newlines)
    }

    private func awaitExpiry(of token: String) async throws {
        let expiry = try #require(Double(token.split(separator: ".")[2]))
        try await wait(for: "the expiry", within: 30) { Date().timeIntervalSince1970 >= expiry }
    }

    private func expectRefusal(_ words: String..., saying text: String) async throws {
        let refused = try await start(words).end()
        #expect(refused.status == 1 && refused.errors.contains(text), "\(refused)")
    }

    @Test(
        "A token that has expired, or is for another stream or role, is refused; the fixed one works beside them"
    )
    func refusals() async throws {
        let (brief, viewer) = (try await token("viewer", expires: "1s"), try await token("viewer"))
        let (other, inspect) = (try await token("viewer", stream: "other"), try await token("inspect"))
        let (coordinator, url) = try await coordinate("--token", "sesame")
        let (out, clip) = (scratch.file("out.ts"), TestMedia.clip("clip.ts"))
        try await expectRefusal("record", url, out, saying: "the token is wrong")
        try await expectRefusal("record", "\(url)&token=\(other)", out, saying: "another stream")
        try await expectRefusal(
            "record", "\(url)&token=\(inspect)", out, saying: "role inspect, not viewer")
        try await expectRefusal("relay", "\(url)&token=\(viewer)", saying: "role viewer, not relay")
        try await expectRefusal(
            "send", clip, "--to", "\(url)&source=\(viewer)", saying: "role viewer, not source")
        try await expectRefusal(
            "top", "\(url)&token=\(viewer)", "--once", saying: "role viewer, not inspect")
        for (text, path, status) in [
            (inspect, "/streams/show", "404"), (inspect, "/streams", "403"),
            (viewer, "/streams/show", "403"),
            ("sesame", "/streams", "200"),
        ] {
            let page = try await run(
                "curl", ["-sk", "-w", "%{http_code}", "https://\(listen)\(path)?token=\(text)"])
            #expect(page.output.hasSuffix(status), "\(page.output)")
        }
        try await awaitExpiry(of: brief)
        try await expectRefusal("record", "\(url)&token=\(brief)", out, saying: "the token has expired")
        try await coordinator.stop()
    }
}
