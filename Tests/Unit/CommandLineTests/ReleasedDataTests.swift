import Foundation
import TestSupport
import Testing

/// The keys, tokens, indexes and caches that each release's program wrote.
struct ReleasedDataTests {
    private let address = "127.0.0.1:\(Place.local().port)"

    private func joinURL(_ files: ReleasedFiles) throws -> String {
        "freshet://\(address)/show?\(try files.text("expected/pin.txt"))"
    }

    @Test(
        "A coordinator keeps its certificate, fingerprint and source token",
        arguments: try ReleasedFiles.versions())
    func coordinatorKey(version: String) async throws {
        let files = try ReleasedFiles(version)
        let stored = try files.text("state/freshet/coordinator.pem")
        let coordinator = try await files.start(
            ["coordinate", "--listen", address, "--stream", "show"], until: "source=")
        let handshake = try await run("openssl", ["s_client", "-connect", address], within: 60)
        let certificate = try #require(stored.firstMatch(of: /-BEGIN CERTIFICATE-+[^-]+/)).output
        #expect(handshake.output.contains(certificate), "\(handshake)")
        let sourceURL = try joinURL(files) + "&" + files.text("expected/source.txt")
        #expect(coordinator.output.contains(sourceURL))
        #expect(try files.text("state/freshet/coordinator.pem") == stored)
    }

    @Test("The token of each role is admitted", arguments: try ReleasedFiles.versions(since: "0.2.0"))
    func tokens(version: String) async throws {
        let files = try ReleasedFiles(version)
        let url = try joinURL(files)
        let sourceURL = try url + "&source=" + files.text("tokens/source")
        var processes = [
            try await files.start(
                ["coordinate", "--listen", address, "--stream", "show", "--require-token"], until: "source=")
        ]
        let inspect = ["top", url, "--once", "--json", "--token-file", "tokens/inspect"]
        for (role, arguments) in [
            ("source", ["send", "clip.ts", "--loop", "--to", sourceURL]),
            ("relay", ["relay", url, "--token-file", "tokens/relay"]),
            ("viewer", ["record", url, "viewer.ts", "--token-file", "tokens/viewer"]),
        ] {
            let member = try files.start(arguments)
            processes.append(member)
            try await waitForOutput(of: try files.start(inspect), within: 60) {
                member.hasEnded || $0.contains("\"role\":\"\(role)\"")
            }
            try #require(!member.hasEnded, "\(member.errors)")
        }
        let refused = try await files.start(["record", url, "refused.ts"]).end(within: 60)
        #expect(refused.status == 1 && refused.errors.contains("token"), "\(refused)")
        withExtendedLifetime((files, processes)) {}
    }

    @Test(
        "A recorder continues a segment index, and its retention covers the listed files",
        arguments: try ReleasedFiles.versions(), ["csv", "jsonl"])
    func index(version: String, format: String) async throws {
        let files = try ReleasedFiles(version)
        let index = "\(format)/index.\(format)"
        let stored = try files.text(index)
        // The limit has space for the two new segments only.
        try await files.run([
            "record", "clip.ts", "\(format)/%05d.ts", "--segment", "1s", "--index", index, "--keep-size",
            "7k",
        ])
        let next = format == "csv" ? "csv/00003.ts,1.900," : #"{"file":"jsonl/00003.ts","start":1.900,"#
        #expect(try files.text(index).hasPrefix(stored + "\n" + next))
        let names = try FileManager.default.contentsOfDirectory(atPath: files.path(format))
        #expect(names.sorted() == ["00003.ts", "00004.ts", "index.\(format)"])
        let widths = try files.text(index).split(separator: "\n").map { $0.count { $0 == "," } }
        #expect(format != "csv" || widths.allSatisfy { $0 == 3 }, "a table keeps its columns")
    }

    @Test(
        "A recording is found whole, by its folder and by its index", arguments: try ReleasedFiles.versions(),
        ["csv", "jsonl"])
    func recording(version: String, format: String) async throws {
        let files = try ReleasedFiles(version)
        for path in [format, "\(format)/index.\(format)"] {
            let checked = try await files.start(["check", path]).end(within: 60)
            #expect(checked.status == 0 && checked.output.contains("in 2 files"), "\(checked)")
            #expect(checked.output.hasSuffix(" is whole\n"), "\(checked)")
        }
    }

    @Test(
        "A cache gives the whole clip, verified and decrypted with the stored secret",
        arguments: try ReleasedFiles.versions(since: "0.2.0"))
    func cache(version: String) async throws {
        let files = try ReleasedFiles(version)
        let seed = try await files.start(
            ["seed", "cache", "--listen", address, "--serve", "127.0.0.1:\(Place.local().port)"],
            until: "freshet://")
        try await waitForOutput(of: try files.start(["top", joinURL(files), "--once", "--json"]), within: 60)
        {
            $0.contains(#""caches":[{"#)
        }
        let url = try joinURL(files) + "&" + files.text("expected/signer.txt")
        try await files.run(["record", url, "fetched.ts", "--from", "start", "--secret", "show.secret"])
        #expect(try files.bytes("fetched.ts") == files.bytes("clip.ts"), "\(seed.errors)")
    }

    @Test(
        "A signing key signs for the public key that the release printed",
        arguments: try ReleasedFiles.versions(since: "0.2.0"))
    func signingKey(version: String) async throws {
        let files = try ReleasedFiles(version)
        let signer = try files.text("expected/signer.txt")
        let stages = [
            "demux input=clip.ts", "packetize payload=6", "sign key-file=show.key secret-file=show.secret",
            "verify " + signer, "decrypt secret-file=show.secret", "depacketize", "record output=verified.ts",
        ]
        try await files.run(["run", stages.joined(separator: " ! ")])
        #expect(try files.bytes("verified.ts") == files.bytes("clip.ts"))
    }
}
