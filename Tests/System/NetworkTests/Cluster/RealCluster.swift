import Foundation
import TestSupport
import Testing

/// Real etcd members and coordinators in a network namespace of their own.
final class RealCluster {
    /// One stream with its source, and a recorder that was there from its start.
    struct Stream {
        let name: String
        let source: Running
        let recorders: [(process: Running, file: String)]
    }

    static let ports = [7400, 7410, 7420]

    let network: Namespace
    let scratch: Scratch
    private(set) var etcd: [Running] = []
    /// By port.
    private(set) var coordinators: [Int: Running] = [:]
    private let input: String
    private var query = ""
    private var sourceQuery = ""
    private var fileCount = 0

    /// Makes a certificate, which the coordinators and etcd both use; starts nothing.
    init() async throws {
        network = try await Namespace()
        scratch = try Scratch()
        input = try await TestMedia.generated("long-0.2.ts")
        try await makeCertificate("own")
    }

    func makeCertificate(_ name: String) async throws {
        let words =
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=\(name) "
            + "-addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth,clientAuth"
        let files = ["-keyout", scratch.file("\(name).key"), "-out", scratch.file("\(name).pem")]
        let made = try await run("openssl", words.components(separatedBy: " ") + files)
        try #require(made.status == 0, "\(made)")
    }

    /// Starts one etcd member for each list of client URLs.
    func startEtcd(_ clientURLs: [String], _ more: [String] = []) async throws {
        let peers = clientURLs.indices.map { "http://127.0.0.1:\(2390 + $0)" }
        let all = peers.enumerated().map { "e\($0)=\($1)" }.joined(separator: ",")
        for (index, urls) in clientURLs.enumerated() {
            let words = [
                "--name", "e\(index)", "--data-dir", scratch.file("e\(index)"), "--initial-cluster", all,
                "--listen-peer-urls", peers[index], "--initial-advertise-peer-urls", peers[index],
                "--listen-client-urls", urls, "--advertise-client-urls", urls,
            ]
            etcd.append(try network.start("etcd", words + more))
        }
        try await wait(for: "etcd: \(etcd[0].errors)", within: 60) {
            etcd.allSatisfy { $0.errors.contains("serving") && $0.errors.contains("ready to serve") }
        }
    }

    func words(port: Int, certificate: String = "own") -> [String] {
        [
            "coordinate", "--listen", "127.0.0.1:\(port)", "--advertise", "127.0.0.1:\(port)", "--children",
            "1",
            "--certificate", scratch.file("\(certificate).pem"), "--key", scratch.file("\(certificate).key"),
        ]
    }

    func startCoordinator(port: Int, _ more: [String]) async throws {
        let running = try network.start(Freshet.path, words(port: port) + more)
        try await wait(for: "a coordinator: \(running.errors)", within: 30) {
            running.errors.contains("coordinating")
        }
        coordinators[port] = running
        let queries = running.output.split(separator: "\n").map { String($0.drop { $0 != "?" }) }
        (query, sourceQuery) = (queries[0], queries[1])
    }

    /// Waits until each coordinator has read the others' registrations. Only then does it ask for their promises.
    func waitForRegistrations() async throws {
        for port in coordinators.keys {
            try await waitForOutput(of: network.start("curl", ["-sk", "https://127.0.0.1:\(port)/streams"])) {
                page in coordinators.keys.allSatisfy { page.contains("127.0.0.1:\($0)\"") }
            }
        }
    }

    func url(_ name: String, ports: [Int] = RealCluster.ports) -> String {
        "freshet://\(ports.map { "127.0.0.1:\($0)" }.joined(separator: ","))/\(name)\(query)"
    }

    func freshet(_ words: String...) async throws -> Outcome {
        try await network.start(Freshet.path, words).end()
    }

    /// The coordinator's `/streams`.
    func page(port: Int) async throws -> [String: Any] {
        let got = try await network.start("curl", ["-sk", "https://127.0.0.1:\(port)/streams"]).end()
        return try #require(JSONSerialization.jsonObject(with: Data(got.output.utf8)) as? [String: Any])
    }

    /// The ports of the running coordinators whose logs say that they direct `name` now.
    func directors(of name: String) -> [Int] {
        coordinators.filter { _, running in
            let last = running.errors.split(separator: "\n").last { $0.contains("stream '\(name)'") }
            return !running.hasEnded && last?.contains("is coordinated here") == true
        }.keys.sorted()
    }

    func record(_ url: String) throws -> (process: Running, file: String) {
        fileCount += 1
        let file = scratch.file("\(fileCount).ts")
        return (try network.start(Freshet.path, ["record", url, file, "--latency", "800"]), file)
    }

    /// Starts two recorders, and then their source.
    func open(_ name: String, ports: [Int] = RealCluster.ports) async throws -> Stream {
        let recorders = [try record(url(name, ports: ports)), try record(url(name, ports: ports))]
        try await waitForOutput(of: network.start(Freshet.path, ["top", url(name), "--once", "--json"])) {
            $0.contains("\"viewers\":2")
        }
        let target = url(name, ports: ports).prefix { $0 != "?" } + sourceQuery
        let source = try network.start(Freshet.path, ["send", input, "--to", String(target)])
        let stream = Stream(name: name, source: source, recorders: recorders)
        try await expectPlaying(stream)
        return stream
    }

    /// Waits until the recordings have grown.
    func expectPlaying(_ stream: Stream) async throws {
        for (process, file) in stream.recorders {
            let size = fileSize(file)
            try await wait(for: "more of \(stream.name): \(process.errors)", within: 30) {
                fileSize(file) > size
            }
        }
    }

    /// Waits until a new viewer has media. It stays until the end, so that no recorder loses its parent.
    func expectNewcomerPlays(_ name: String) async throws -> Running {
        let (process, file) = try record(url(name))
        try await wait(for: "a newcomer's media: \(process.errors)", within: 60) { fileSize(file) > 0 }
        return process
    }

    /// Stops the source, and expects that each recording is all that was sent.
    func expectExact(_ stream: Stream) async throws {
        let sent = try await stream.source.stop(within: 30)
        #expect(sent.status == 0, "\(sent)")
        let whole = try Data(contentsOf: URL(fileURLWithPath: input))
        for (process, file) in stream.recorders {
            let ended = try await process.end()
            #expect(ended.status == 0, "\(ended)")
            let got = try Data(contentsOf: URL(fileURLWithPath: file))
            let isExact = !got.isEmpty && got == whole.prefix(got.count)
            let found = difference(input, file)
            timing { #expect(isExact, "\(found ?? "")\n\(ended)") }
        }
        timing { #expect(Set(stream.recorders.map { fileSize($0.file) }).count == 1) }
    }
}
