import Foundation
import TestSupport
import Testing

/// `freshet serve` with more channels or clients than its limits allow.
@Suite(.timeLimit(.minutes(10)))
struct ServeLimitTests {
    @Test(arguments: [("--nofile=256", "256 open files"), ("--as=3221225472", "3072 MiB of address space")])
    func `a channel that does not fit names the limit, and a recording goes on`(limit: String, name: String)
        async throws
    {
        try await Turnstile.shared.pass {
            let (scratch, silent) = (try Scratch(), Place.group())
            let others = (0..<100).map { "c\($0): '\(silent.url())'," }.joined()
            let served = try await Served(
                """
                channels: { good: { source: '\(TestMedia.clip("clip.ts"))', loop: true, speed: 4, segment: 1,
                  record: '\(scratch.file("%05d.ts"))' }, \(others) }
                """, in: scratch, launcher: ["prlimit", limit])
            let last = try await served.channel("c99", is: "failed")
            #expect((last["error"] as? String)?.contains("the limit of " + name) == true, "\(last)")
            try await served.channel("c5", is: "waiting")
            func newest() throws -> String? {
                try FileManager.default.contentsOfDirectory(atPath: scratch.path).filter {
                    $0.hasSuffix(".ts")
                }.max()
            }
            let clients = try Running(
                "bash",
                [
                    "-c",
                    "for n in {1..100}; do exec {c}<>/dev/tcp/127.0.0.1/\(served.port); done; echo open >&2; exec sleep 60",
                ])
            try await wait(for: "the connections", within: 30) { clients.errors.contains("open") }
            let former = try newest()
            try await wait(for: "another segment: \(served.process.errors)", within: 30) {
                try newest() != former
            }
            if name.hasSuffix("files") {
                try await wait(for: "the closed connections in the log", within: 30) {
                    served.process.errors.contains("closed at the limit of " + name)
                }
            }
            try await clients.stop(SIGTERM)
            let good = try await served.channel("good", is: "running")
            #expect(good["restarts"] as? Int == 0 && !served.process.errors.contains("has failed"), "\(good)")
            #expect(try await served.process.stop(within: 30).status == 0)
        }
    }

    @Test func `viewers beyond the limit of open files get status 503, and operators their answers`()
        async throws
    {
        try await Turnstile.shared.pass {
            let served = try await Served(
                "channels: { tv: { source: '\(TestMedia.clip("clip.ts"))', loop: true } }", in: try Scratch(),
                launcher: ["prlimit", "--nofile=128"])
            try await served.channel("tv", is: "running")
            let viewers = try Running("python3", ["-c", ServeLimitTests.viewers, "\(served.port)"])
            try await wait(for: "the viewers' answers", within: 60) {
                viewers.output.contains("\n") || viewers.hasEnded
            }
            let statuses = viewers.output.split(whereSeparator: \.isWhitespace)
            #expect(statuses.count == 200 && Set(statuses) == ["200", "503"], "\(viewers.errors)")
            #expect(try await served.request("/healthz").status == 200)
            #expect(try await served.request("/api/overview").status == 200)
            let refusedCount = statuses.count { $0 == "503" }
            let metric = "freshet_http_refused_connections_total{limit=\"open_files\"} \(refusedCount)\n"
            #expect(try await served.request("/metrics").body.contains(metric))
            try await wait(for: "the refusals in the log", within: 30) {
                served.process.errors.contains("refused with status 503 at the limit of 128 open files")
            }
            #expect(!viewers.hasEnded)
        }
    }

    /// Opens 200 streams, each from an address of its own, prints their statuses, and goes on reading.
    private static let viewers = """
        import select, socket, sys
        address = ("127.0.0.1", int(sys.argv[1]))
        links = []
        for number in range(200):
            links.append(socket.create_connection(address, 50, (f"127.0.2.{number + 1}", 0)))
            links[-1].sendall(b"GET /tv/stream.ts HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n")
        statuses = []
        for link in links[:]:
            statuses.append(link.recv(12)[9:].decode())
            if statuses[-1] != "200":
                links.remove(link)
                link.close()
        print(*statuses, flush=True)
        while all(link.recv(65536) for link in select.select(links, [], [])[0]):
            pass
        """

    @Test func `channels share all descriptors but their sockets and one more`() async throws {
        let (scratch, group) = (try Scratch(), Place.group())
        func members(_ count: Int) -> String {
            "threads: 1, channels: { \((0..<count).map { "c\($0): '\(group.url())'," }.joined()) }"
        }
        let served = try await Served(members(1), in: scratch)
        func descriptorCount() throws -> Int {
            try FileManager.default.contentsOfDirectory(atPath: "/proc/\(served.process.identifier)/fd").count
        }
        try await served.channel("c0", is: "waiting")
        let former = try descriptorCount()
        try await served.reload(members(21), until: "20 added")
        try await served.channel("c20", is: "waiting")
        #expect(try descriptorCount() - former < 20 * 8)
    }
}
