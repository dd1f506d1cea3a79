import Foundation
import TestSupport
import Testing

/// A coordinator at a real etcd that has authentication on, or its JSON gateway off.
@Suite(.timeLimit(.minutes(10)))
struct EtcdAccessTests {
    private static let url = "http://127.0.0.1:2379"
    private static let password = "open, sesame@1"

    private let network: Namespace
    private let scratch: Scratch

    init() async throws { (network, scratch) = (try await Namespace(), try Scratch()) }

    private func startEtcd(_ settings: String = "enable-grpc-gateway: true") async throws -> Running {
        let lines = [
            "data-dir: " + scratch.file("data"), "bcrypt-cost: 4", "heartbeat-interval: 20",
            "election-timeout: 200",
            "listen-client-urls: " + Self.url, "advertise-client-urls: " + Self.url, settings,
        ]
        try lines.joined(separator: "\n").write(
            toFile: scratch.file("etcd.yml"), atomically: true, encoding: .utf8)
        let etcd = try network.start("etcd", ["--config-file", scratch.file("etcd.yml")])
        // The words differ between etcd 3.4 and 3.5.
        try await wait(for: "etcd: \(etcd.errors)", within: 60) {
            ["serving insecure", "serving client traffic"].contains { etcd.errors.contains($0) }
        }
        return etcd
    }

    @discardableResult
    private func post(_ path: String, _ json: String, token: String = "") async throws -> [String: Any] {
        let words = [
            "-sf", "--noproxy", "*", "-H", "Authorization: " + token, "-d", json, "\(Self.url)/v3/\(path)",
        ]
        let got = try await network.start("curl", words).end()
        return try #require(JSONSerialization.jsonObject(with: Data(got.output.utf8)) as? [String: Any])
    }

    /// Adds root, and a user that may use the default prefix alone.
    private func enableAuthentication() async throws {
        let range = ["freshet/", "freshet0"].map { Data($0.utf8).base64EncodedString() }
        for (path, json) in [
            ("user/add", #"{"name":"root","password":"root"}"#),
            ("user/grant", #"{"user":"root","role":"root"}"#),
            ("user/add", #"{"name":"me","password":"\#(Self.password)"}"#), ("role/add", #"{"name":"r"}"#),
            (
                "role/grant",
                #"{"name":"r","perm":{"permType":2,"key":"\#(range[0])","range_end":"\#(range[1])"}}"#
            ),
            ("user/grant", #"{"user":"me","role":"r"}"#), ("enable", "{}"),
        ] { try await post("auth/" + path, json) }
    }

    /// A new password makes etcd forget the user's tokens.
    private func setPassword(_ password: String) async throws {
        let token =
            try await post("auth/authenticate", #"{"name":"root","password":"root"}"#)["token"] as? String
        try await post("auth/user/changepw", #"{"name":"me","password":"\#(password)"}"#, token: token ?? "")
    }

    private func coordinate(_ words: [String], environment: [String] = []) throws -> Running {
        try network.start(
            "env",
            ["XDG_STATE_HOME=" + scratch.path] + environment + [
                Freshet.path, "coordinate", "--listen", "127.0.0.1:0",
            ]
                + words)
    }

    private func awaitLog(_ words: String, of running: Running, count: Int = 1) async throws {
        try await wait(for: "'\(words)' in: \(running.errors)", within: 60) {
            running.errors.components(separatedBy: words).count > count
        }
    }

    private func expectRefusal(_ words: [String], saying text: String) async throws {
        let end = try await coordinate(words).end()
        #expect(end.status == 1 && end.errorLines.count == 1 && end.errors.contains(text), "\(end)")
        #expect(!end.errors.contains("sesame") && !end.errors.contains("quorum"), "\(end)")
    }

    @Test("A gateway that is off is named, also beside a member that is down")
    func gateway() async throws {
        let etcd = try await startEtcd("enable-grpc-gateway: false")
        try await expectRefusal(["--etcd", Self.url + ",127.0.0.1:1"], saying: "enable-grpc-gateway")
        try await etcd.stop(SIGKILL)
    }

    @Test("The password comes from the URL, a file or the environment, and each refusal is one sentence")
    func login() async throws {
        let etcd = try await startEtcd()
        try await enableAuthentication()
        try Data((Self.password + "\n").utf8).write(to: URL(fileURLWithPath: scratch.file("password")))
        let user = ["--etcd", Self.url, "--etcd-user", "me"]
        let file = user + ["--etcd-password-file", scratch.file("password")]
        for (words, environment) in [
            (["--etcd", "http://me:open%2C%20sesame@1@127.0.0.1:2379"], []), (file, []),
            (user, ["FRESHET_ETCD_PASSWORD=" + Self.password]),
        ] {
            let running = try coordinate(words, environment: environment)
            try await awaitLog("coordinating", of: running)
            let end = try await running.stop()
            #expect(end.status == 0 && !(end.errors + end.output).contains("sesame"), "\(end)")
        }
        try await expectRefusal(["--etcd", Self.url], saying: "give --etcd-user")
        try await expectRefusal(["--etcd", "me:sesame@127.0.0.1"], saying: "its password is wrong")
        try await expectRefusal(
            file + ["--etcd-prefix", "other"], saying: "may not use the keys under other/")
        try await etcd.stop(SIGKILL)
    }

    @Test(
        "A coordinator logs in again after auth enable, a revoked token, a restart and a loss of data"
    )
    func renewal() async throws {
        var etcd = try await startEtcd()
        let running = try coordinate(["--etcd", Self.url, "--etcd-user", "me:" + Self.password])
        try await awaitLog("coordinating", of: running)
        #expect(running.errors.contains("authentication off"))
        try await enableAuthentication()
        try await setPassword("another")
        try await awaitLog("its password is wrong", of: running)
        try await awaitLog("without etcd", of: running)
        try await setPassword(Self.password)
        try await awaitLog("is registered", of: running)

        try await etcd.stop(SIGKILL)
        try await awaitLog("cannot reach etcd", of: running)
        etcd = try await startEtcd()
        try await awaitLog("is registered", of: running, count: 2)

        try await etcd.stop(SIGKILL)
        try await awaitLog("cannot reach etcd", of: running, count: 2)
        try FileManager.default.removeItem(atPath: scratch.file("data"))
        etcd = try await startEtcd()
        try await awaitLog("is registered", of: running, count: 3)
        let end = try await running.stop()
        #expect(end.status == 0 && !end.errors.contains("sesame"), "\(end)")
        try await etcd.stop(SIGKILL)
    }

    @Test("A token that has expired is replaced without a failure")
    func expiry() async throws {
        let key = scratch.file("jwt.key")
        try Data("a key for tokens".utf8).write(to: URL(fileURLWithPath: key))
        let etcd = try await startEtcd(
            "enable-grpc-gateway: true\nauth-token: jwt,priv-key=\(key),sign-method=HS256,ttl=2s")
        try await enableAuthentication()
        let running = try coordinate(["--etcd", Self.url, "--etcd-user", "me:" + Self.password])
        try await awaitLog("coordinating", of: running)
        try await awaitLog("expired", of: etcd)
        let end = try await running.stop()
        #expect(end.status == 0 && !end.errors.contains("cannot"), "\(end)")
        try await etcd.stop(SIGKILL)
    }
}
