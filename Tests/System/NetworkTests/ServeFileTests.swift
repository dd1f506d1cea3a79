import Foundation
import TestSupport
import Testing

/// Channels of `freshet serve` that record to a full disk.
@Suite struct ServeFileTests {
    private let scratch: Scratch
    private let clip: String

    init() throws {
        scratch = try Scratch()
        clip = scratch.file("freshet/clip.ts")
        try FileManager.default.createDirectory(atPath: path(""), withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: TestMedia.clip("clip.ts"), toPath: clip)
    }

    private func path(_ name: String) -> String { scratch.file("freshet/" + name) }

    @Test func `a full disk gets no empty files and one error, and recording resumes when there is space`()
        async throws
    {
        let disk = path("disk")
        let script = "mkdir $0; mount -t tmpfs -o size=8m tmpfs $0; fallocate -l 8MiB $0/filler; exec \"$@\""
        let recordings = [
            "a": "'\(disk)/a.ts'", "b": "'\(disk)/b-%H%M%S.mkv'", "c": "'\(disk)/c-%H%M%S/c.mp4'",
            "d": "'\(disk)/d.ts', segment: 2, keep: '1h'",
        ]
        // This one gets no packet, so only a test of the disk at its start can fail it.
        let silent = "silent: { source: '\(Place.local().url())', http: false, record: '\(disk)/e.ts' }"
        let channels = recordings.map {
            "\($0): { source: '\(clip)', speed: 20, restart: 'always', http: false, record: \($1) }"
        }
        let served = try await Served(
            "channels: { \(silent), \(channels.joined(separator: ", ")) }", in: scratch,
            launcher: ["unshare", "-Urm", "sh", "-ec", script, disk])
        let inside = "/proc/\(served.process.identifier)/root\(disk)/"
        func names() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: inside) }
        for name in recordings.keys { try await served.channel(name) { $0["restarts"] as? Int ?? 0 >= 2 } }
        try await wait(for: "a disk without empty files") { try names() == ["filler"] }
        #expect(served.process.errors.ranges(of: "the disk is full").count == 5, "\(served.process.errors)")

        try FileManager.default.removeItem(atPath: inside + "filler")
        try await wait(for: "the recordings: \(served.process.errors)", within: 30) {
            try Set(names().map { String($0.prefix(1)) }) == Set(recordings.keys)
                && fileSize(inside + "a.ts") > 0
                && fileSize(inside + "d-00001.ts") > 0
        }
        #expect(try await served.process.stop().status == 0)
    }
}
