import Foundation
import TestSupport
import Testing

/// `freshet serve` with an API token, and a client that shows tokens.
struct ClosedService {
    /// How the service is reached.
    struct Transport {
        var scheme = "http"
        /// Further members of the service file, each with its comma, and further options of curl.
        var members = ""
        var curlOptions: [String] = []
    }

    /// What curl got.
    struct Response {
        let status: Int
        let head: String
        let body: String
    }

    /// A program that writes a stream to the file at `path`.
    struct Viewer {
        let process: Running
        let path: String

        var byteCount: Int { (try? FileManager.default.attributesOfItem(atPath: path))?[.size] as? Int ?? 0 }

        /// Waits until it has more of the stream.
        func grows() async throws {
            let goal = byteCount + 1000
            try await wait(for: "more from \(process.command): \(process.errors)", within: 30) {
                byteCount >= goal
            }
        }
    }

    static let apiToken = "the-operator-token"

    let served: Served
    private let transport: Transport

    /// Starts it with the further `members` of its file.
    init(_ members: String, in scratch: Scratch, over transport: Transport = Transport()) async throws {
        self.transport = transport
        served = try await Served(ClosedService.file(members, transport), in: scratch)
    }

    private static func file(_ members: String, _ transport: Transport) -> String {
        "\(transport.members) api: { token: '\(apiToken)' }, \(members)"
    }

    /// Gives it new `members`, and returns when its log has `expected`.
    func reload(_ members: String, until expected: String) async throws {
        try await served.reload(ClosedService.file(members, transport), until: expected)
    }

    /// Runs `freshet token` for the service file in `scratch`.
    static func makeToken(_ stream: String, _ options: [String] = [], in scratch: Scratch) async throws
        -> Outcome
    {
        let words = ["token", "--service", scratch.file("service.json5"), "--stream", stream] + options
        return try await Running(Freshet.path, words, environment: ["XDG_STATE_HOME": scratch.path]).end()
    }

    /// A new token.
    func token(_ stream: String, _ options: String...) async throws -> String {
        let made = try await ClosedService.makeToken(stream, options, in: served.scratch)
        try #require(made.status == 0, "\(made)")
        return made.output.trimmingCharacters(in: .newlines)
    }

    /// The URL of `path`, with `token` in its query.
    func url(_ path: String, token: String? = nil) -> String {
        "\(transport.scheme)://127.0.0.1:\(served.port)\(path)" + (token.map { "?token=\($0)" } ?? "")
    }

    /// Requests `path` as it is written. The body is cut off at 100 KB, since it may be a stream.
    func request(_ path: String, token: String? = nil, _ options: [String] = []) async throws -> Response {
        let words = ["-si", "--path-as-is", "-m", "20", "--max-filesize", "100K", url(path, token: token)]
        let output = try await run("curl", words + transport.curlOptions + options).output
        let parts = output.components(separatedBy: "\r\n\r\n")
        let status = parts[0].split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
        let body = parts.dropFirst().joined()
        APIDescription.expect(status: status, body: body, of: path, curlOptions: options)
        return Response(status: status, head: parts[0].lowercased(), body: body)
    }

    /// Changes the channel `name` through the API, and returns the status.
    func change(_ method: String, _ name: String, _ body: String) async throws -> Int {
        let options = ["-X", method, "-d", body, "-H", "Authorization: Bearer \(ClosedService.apiToken)"]
        return try await request("/api/channels/\(name)", options).status
    }

    /// Starts `command`, which writes a stream to its standard output.
    func start(_ command: [String]) throws -> Viewer {
        // As the process's own output, the stream would be decoded as text, which takes very long.
        let path = served.scratch.file(UUID().uuidString)
        return Viewer(
            process: try Running("bash", ["-c", "exec \"$@\" >\"$0\"", path] + command), path: path)
    }

    /// curl, once it has the first bytes of `path`.
    func watch(_ path: String, token: String? = nil) async throws -> Viewer {
        let viewer = try start(["curl", "-sfN", url(path, token: token)] + transport.curlOptions)
        try await viewer.grows()
        return viewer
    }

    /// Stops it, and checks that its log has no token.
    func stop() async throws {
        let end = try await served.process.stop()
        #expect(end.status == 0, "\(end)")
        #expect(
            !end.errors.contains(#/v[12]\.[a-z]+\./#) && !end.errors.contains(ClosedService.apiToken),
            "\(end)")
    }
}
