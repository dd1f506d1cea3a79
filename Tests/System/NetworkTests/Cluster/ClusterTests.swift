import Foundation
import TestSupport
import Testing

/// Several coordinators on a real etcd, with real sources and viewers.
@Suite(.timeLimit(.minutes(15)), .rerunAfterStall)
struct ClusterTests {
    private static let members = (0..<3).map { "http://127.0.0.1:\(2370 + $0)" }
    private static let etcd = ["--etcd", members.joined(separator: ",")]

    private func start() async throws -> (RealCluster, news: RealCluster.Stream, sport: RealCluster.Stream) {
        let cluster = try await RealCluster()
        try await cluster.startEtcd(ClusterTests.members)
        for port in RealCluster.ports { try await cluster.startCoordinator(port: port, ClusterTests.etcd) }
        try await cluster.waitForRegistrations()
        // The second stream knows one coordinator only, and learns the others from it.
        return (cluster, try await cluster.open("news"), try await cluster.open("sport", ports: [7400]))
    }

    private func director(of name: String, in cluster: RealCluster) throws -> (port: Int, process: Running) {
        let ports = cluster.directors(of: name)
        try #require(ports.count == 1, "\(ports) direct \(name)")
        return (ports[0], try #require(cluster.coordinators[ports[0]]))
    }

    @Test("A frozen, killed or stopped coordinator's streams go to another, and recordings stay exact")
    func takeover() async throws {
        let (cluster, news, sport) = try await start()
        let frozen = try director(of: "news", in: cluster)
        #expect(try director(of: "sport", in: cluster).port != frozen.port)

        frozen.process.signal(SIGSTOP)
        var newcomers = [try await cluster.expectNewcomerPlays("news")]
        frozen.process.signal(SIGCONT)
        let streams = try await cluster.page(port: frozen.port)["streams"] as? [[String: Any]]
        #expect(streams?.isEmpty == true, "the first answer after the freeze still has a stream")
        let killed = try director(of: "news", in: cluster)
        #expect(killed.port != frozen.port)
        try await wait(for: "the new registration", within: 30) {
            frozen.process.errors.contains("has expired")
        }
        let shown = try await cluster.freshet("top", cluster.url("news", ports: [frozen.port]), "--once")
        #expect(shown.output.contains("127.0.0.1:\(killed.port)"), "\(shown)")

        _ = try await killed.process.stop(SIGKILL)
        newcomers.append(try await cluster.expectNewcomerPlays("news"))

        for recorder in news.recorders {
            let errors = recorder.process.errors
            timing { #expect(errors.components(separatedBy: "cannot be reached").count <= 4, "\(errors)") }
        }

        let stopped = try director(of: "news", in: cluster)
        let end = try await stopped.process.stop(SIGTERM)
        #expect(end.status == 0 && end.errors.contains("stream 'news' is handed over to"), "\(end)")
        newcomers += [
            try await cluster.expectNewcomerPlays("news"), try await cluster.expectNewcomerPlays("sport"),
        ]
        #expect(try director(of: "news", in: cluster).port == director(of: "sport", in: cluster).port)
        for stream in [news, sport] { try await cluster.expectExact(stream) }
        for newcomer in newcomers { #expect(try await newcomer.end().status == 0) }
    }

    @Test("One etcd member is not missed; without all of them streams go on, and only new ones are refused")
    func withoutEtcd() async throws {
        let (cluster, news, sport) = try await start()
        let directors = ["news", "sport"].map(cluster.directors)
        _ = try await cluster.etcd[0].stop(SIGKILL)
        let third = try await cluster.open("film")
        timing { #expect(["news", "sport"].map(cluster.directors) == directors) }
        #expect(Set(["news", "sport", "film"].flatMap(cluster.directors)).count == 3)

        for member in cluster.etcd.dropFirst() { _ = try await member.stop(SIGKILL) }
        let late = try cluster.record(cluster.url("late")).process
        try await wait(for: "the refusal of a new stream", within: 30) {
            late.errors.contains("cannot reach etcd")
                && cluster.coordinators.values.allSatisfy { $0.errors.contains("no new stream can start") }
        }
        // Longer than a lease lasts.
        let size = fileSize(news.recorders[0].file)
        try await wait(for: "five more seconds of media", within: 30) {
            fileSize(news.recorders[0].file) > size + 125_000
        }
        let newcomer = try await cluster.expectNewcomerPlays("news")
        timing { #expect(["news", "sport"].map(cluster.directors) == directors) }
        for stream in [news, sport, third] { try await cluster.expectExact(stream) }
        #expect(try await newcomer.end().status == 0)
    }

    @Test("Over TLS with client certificates, a coordinator that alone loses etcd gives its stream up")
    func partition() async throws {
        let cluster = try await RealCluster()
        let (pem, key) = (cluster.scratch.file("own.pem"), cluster.scratch.file("own.key"))
        let urls = ["https://127.0.0.1:2370", "https://127.0.0.1:2371"]
        try await cluster.startEtcd(
            [urls.joined(separator: ",")],
            ["--cert-file", pem, "--key-file", key, "--trusted-ca-file", pem, "--client-cert-auth"])
        let tls = ["--etcd-ca", pem, "--etcd-certificate", pem, "--etcd-key", key]
        try await cluster.startCoordinator(port: 7400, ["--etcd", urls[1]] + tls)
        let news = try await cluster.open("news")
        try await cluster.startCoordinator(port: 7410, ["--etcd", urls[0]] + tls)
        #expect(
            cluster.coordinators[7410]?.output.hasPrefix("freshet://127.0.0.1:7410,127.0.0.1:7400/") == true)

        try await cluster.makeCertificate("other")
        for (words, told) in [
            (
                cluster.words(port: 7430) + ["--etcd", urls[0], "--etcd-ca", pem],
                "cannot use etcd at https://"
            ),
            (
                cluster.words(port: 7430, certificate: "other") + ["--etcd", urls[0]] + tls,
                "the same --certificate"
            ),
            (cluster.words(port: 7430) + ["--etcd", "127.0.0.1:1"], "cannot use etcd at http://127.0.0.1:1"),
        ] {
            let end = try await cluster.network.start(Freshet.path, words).end()
            #expect(end.status == 1 && end.errorLines.count == 1 && end.errors.contains(told), "\(end)")
        }

        try await cluster.waitForRegistrations()
        let rule = "add table ip t; add chain ip t c { type filter hook input priority 0; }; "
        let cut = try await cluster.network.start("nft", [rule + "add rule ip t c tcp dport 2371 drop"]).end()
        try #require(cut.status == 0, "\(cut)")
        try await wait(for: "the takeover", within: 30) {
            let directors = cluster.directors(of: "news")
            #expect(directors.count < 2)
            return directors == [7410]
        }
        let newcomer = try await cluster.expectNewcomerPlays("news")
        try await cluster.expectExact(news)
        #expect(try await newcomer.end().status == 0)
    }
}
