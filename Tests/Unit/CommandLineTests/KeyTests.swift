import Foundation
import TestSupport
import Testing

/// Key files, and the options that use them.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct KeyTests {
    private let keys: StreamKeys
    private let scratch: Scratch
    /// The first seconds of the clip.
    private let input: String

    init() async throws {
        keys = try await StreamKeys()
        scratch = keys.scratch
        input = scratch.file("input.ts")
        try Data(contentsOf: URL(fileURLWithPath: TestMedia.clip("clip.ts"))).prefix(2_000 * 188)
            .write(to: URL(fileURLWithPath: input))
    }

    private func expectFailure(_ outcome: Outcome, status: Int32, saying text: String) {
        #expect(outcome.status == status && outcome.errorLines.count == 1, "\(outcome)")
        #expect(outcome.errors.contains(text), "\(outcome)")
    }

    @Test("Key files are private, never replaced, and read as an editor saves them")
    func keyFiles() async throws {
        for path in [keys.key, keys.secret] {
            #expect(
                try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        }
        let (key, secret) = (scratch.text("show.key"), scratch.text("show.secret"))
        try FileManager.default.removeItem(atPath: keys.key)
        expectFailure(
            try await Freshet.run("keys", scratch.file("show")), status: 1, saying: "never replaced")
        #expect(!FileManager.default.fileExists(atPath: keys.key) && scratch.text("show.secret") == secret)
        try ("\u{FEFF}" + key.dropLast() + "\r\n").write(toFile: keys.key, atomically: true, encoding: .utf8)
        #expect(try await Freshet.run("keys", keys.key, "--print").output == keys.signer + "\n")
        expectFailure(
            try await Freshet.run("send", input, "--sign", keys.secret, "--to", Place.local().url()),
            status: 1,
            saying: "is a .secret file")
    }

    @Test("What would leave a stream unchecked or unreadable is refused")
    func refusals() async throws {
        let (place, out) = (Place.local(), scratch.file("out.ts"))
        let cases: [([String], String)] = [
            (["send", input, "--to", place.url(), "--encrypt", keys.secret], "needs --sign"),
            (["send", input, "--to", place.url("udp"), "--sign", keys.key], "relay --plain"),
            (["send", input, "--to", place.url("rtp", keys.signer)], "not signed with that key"),
            (
                ["send", place.url("rtp", keys.signer), "--format", "rtp", "--to", Place.local().url()],
                "cannot check signer="
            ),
            (["record", place.url("udp", keys.signer), out], "signer= needs rtp://"),
            (["record", place.url("rtp", String(keys.signer.dropLast())), out], "copy it whole"),
            (["record", place.url("rtp", "max-age=1h"), out], "needs signer="),
            (["record", place.url("rtp", keys.signer), out, "--fallback", place.url()], "needs one too"),
            (["relay", place.url(), "--plain", "--to", place.url()], "a URL with signer="),
            (["relay", place.url(), "--secret", keys.secret, "--to", place.url()], "needs"),
        ]
        for (words, text) in cases {
            expectFailure(try await run(Freshet.path, words), status: 2, saying: text)
        }
    }
}
