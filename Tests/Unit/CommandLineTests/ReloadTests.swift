import Foundation
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5))) struct ReloadTests {
    private let scratch: Scratch
    private var path: String { scratch.file("service.json5") }

    init() throws { scratch = try Scratch() }

    private func write(_ text: String) throws {
        try text.write(toFile: path, atomically: true, encoding: .utf8)
    }

    @Test func `a reload has moved the server when the command ends, by any path of the file`() async throws {
        let served = try await Served("channels: {}", in: scratch)
        let port = Place.local().port
        try write("{ listen: \(port), access: 'token', 'log-level': 'error' }")
        try FileManager.default.createSymbolicLink(atPath: scratch.file("link"), withDestinationPath: path)
        let result = try await Freshet.run("reload", scratch.file("link"))
        #expect(
            result.status == 0 && result.output == "reloaded \(path): 0 added, 0 changed, 0 removed\n",
            "\(result)")
        #expect(result.errors.hasPrefix("freshet: warning: "), "\(result)")
        #expect(try await served.request("/").status == 0)
        let moved = try await run(
            "curl", ["-s", "-o", "/dev/null", "-w", "%{http_code}", "http://127.0.0.1:\(port)/"])
        #expect(moved.output == "401")
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `a refusal has the status 1 and its reason, and changes nothing`() async throws {
        let served = try await Served("channels: {}", in: scratch)
        let other = try await Served("channels: {}", in: Scratch())
        for (members, reason) in [
            ("listen: \(other.port)", "another program listens there"),
            ("listen: \(served.port), threads: 7", "threads cannot change"), ("lissen: 1", "lissen"),
            ("listen: \(served.port), publish: { rtmp: '*:\(served.port)' }", "both have port"),
        ] {
            try write("{ access: 'token', \(members) }")
            let result = try await Freshet.run("reload", path)
            #expect(result.status == 1 && result.errors.hasPrefix("freshet: not reloaded: "), "\(result)")
            #expect(result.errors.contains(reason), "\(result)")
            #expect(try await served.request("/").status == 200)
        }
        #expect(!other.process.errors.contains("reloaded"))
        #expect(try await served.process.stop().status == 0)
        #expect(try await other.process.stop().status == 0)
        let result = try await Freshet.run("reload", path)
        #expect(result.status == 1 && result.errors.contains("no service"), "\(result)")
    }
}
