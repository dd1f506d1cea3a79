import Foundation
import TestSupport
import Testing

/// The tokens of `freshet token` at a real coordinator.
@Suite(.timeLimit(.minutes(15)))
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
        "Tokens admit a source and a viewer, who comes back to a restarted coordinator after its token has expired"
    )
    func admission() async throws {
        try await Turnstile.shared.pass {
            let (sending, inspect) = (try await token("source"), try await token("inspect"))
            let (first, url) = try await coordinate("--require-token")
            let out = scratch.file("out.ts")
            try await expectRefusal("record", url, out, saying: "'freshet token' is needed")
            let source = try start([
                "send", TestMedia.clip("clip.ts"), "--loop", "--to", "\(url)&source=\(sending)",
            ])
            let brief = try await token("viewer", expires: "3s")
            let viewer = try start(["record", "\(url)&token=\(brief)", out])
            try await wait(for: "the stream: \(viewer.errors)", within: 30) { fileSize(out) > 0 }
            try await awaitExpiry(of: brief)
            try await first.stop()
            let (second, _) = try await coordinate("--require-token")
            let top = try start(["top", "\(url)&token=\(inspect)", "--json", "--every", "200ms"])
            try await wait(for: "both members: \(top.errors)", within: 30) {
                top.output.contains("\"members\":2")
            }
            for running in [top, viewer, source, second] { #expect(try await running.stop().status == 0) }
        }
    }
}
