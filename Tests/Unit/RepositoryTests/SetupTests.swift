import Foundation
import TestSupport
import Testing

/// `scripts/setup` and the manifest on a system that is not Debian, and has its libraries elsewhere.
struct SetupTests {
    private let scratch: Scratch

    /// Makes a folder with the programs of this system, except for Debian's own.
    init() async throws {
        scratch = try Scratch()
        let names = "bash cc c++ dirname ffmpeg ffprobe grep mktemp pkg-config rm sed sort"
        let script = """
            for name in \(names); do ln -s "$(command -v $name)" "$0"; done
            printf '#!/bin/sh\\necho Swift version $SWIFT\\n' >"$0/swift" && chmod +x "$0/swift"
            """
        try #require(try await run("bash", ["-c", script, scratch.path]).status == 0)
    }

    private func declare(_ library: String, version: String) throws {
        try "includedir=/opt/include/\(library)\nName: a\nDescription: a\nVersion: \(version)\n"
            .write(toFile: scratch.file(library + ".pc"), atomically: false, encoding: .utf8)
    }

    @Test func `setup goes on when the libraries are there`() async throws {
        let ended = try await Running(
            Repository.path("scripts/setup"), ["--runtime"],
            environment: ["PATH": scratch.path, "SWIFT": "6.10"]
        ).end(within: 60)
        #expect(ended.status == 0 && ended.output == "setup: nothing is missing\n", "\(ended)")
    }

    @Test func `all that is missing or too old is named before a build`() async throws {
        try declare("libavformat", version: "58.76.100")
        try declare("openssl", version: "3.0.0")
        try FileManager.default.removeItem(atPath: scratch.file("ffprobe"))
        let environment = [
            "PATH": scratch.path, "SWIFT": "6.2.4", "PKG_CONFIG_LIBDIR": scratch.path, "PKG_CONFIG_PATH": "",
        ]
        let ended = try await Running(Repository.path("scripts/build"), [], environment: environment).end(
            within: 60)
        #expect(ended.status == 1)
        for part in [
            "Swift 6.2.4 is too old", "libavformat 58.76.100 is too old", "srt 1.5 or later is missing",
            "ffprobe is missing",
        ] {
            #expect(ended.errors.contains(part), "\(ended)")
        }
        #expect(!ended.errors.contains("openssl") && !ended.errors.contains("compiling"), "\(ended)")
    }

    @Test func `the build takes the headers that pkg-config finds`() async throws {
        try declare("libavformat", version: "61.7.100")
        let words = [
            "package", "--package-path", Repository.root.path, "--scratch-path", scratch.file("build"),
            "dump-package",
        ]
        let dumped = try await Running("swift", words, environment: ["PKG_CONFIG_PATH": scratch.path]).end(
            within: 120)
        #expect(dumped.output.contains("-I/opt/include/libavformat"), "\(dumped.errors)")
    }
}
