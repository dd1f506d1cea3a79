import Foundation

/// `freshet serve` at work on a port of the loopback, and a client of it.
public final class Served: Sendable {
    /// The folder of its file, for recordings too.
    public let scratch: Scratch
    /// Its HTTP port.
    public let port = Place.local().port
    /// The process.
    public let process: Running

    /// Starts it with a file of `members` beside `listen`, and returns when it answers. `launcher` is a command
    /// that replaces itself with its further arguments.
    public init(_ members: String, in scratch: Scratch, launcher: [String] = []) async throws {
        self.scratch = scratch
        try Served.write(members, port: port, in: scratch)
        let command = launcher + [Freshet.path, "serve", scratch.file("service.json5")]
        process = try Running(
            command[0], Array(command.dropFirst()), environment: ["XDG_STATE_HOME": scratch.path])
        try await wait(for: "the service: \(process.errors)", within: 30) {
            process.errors.contains("serving at")
        }
    }

    private static func write(_ members: String, port: Int, in scratch: Scratch) throws {
        try "{ listen: \(port),\n\(members) }".write(
            toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
    }

    /// Gives it a new file, and returns when its log has `expected`.
    public func reload(_ members: String, until expected: String) async throws {
        try Served.write(members, port: port, in: scratch)
        process.signal(SIGHUP)
        try await wait(for: "'\(expected)' in: \(process.errors)", within: 30) {
            process.errors.contains(expected)
        }
    }

    /// The URL of `path`.
    public func url(_ path: String) -> String { "http://127.0.0.1:\(port)\(path)" }

    /// Requests `path` with curl's `options`. An answer of the API must be as its description says.
    public func request(_ path: String, _ options: String...) async throws -> (status: Int, body: String) {
        let output = try await run("curl", ["-s", "-w", "%{http_code}"] + options + [url(path)], within: 60)
            .output
        let (status, body) = (Int(output.suffix(3)) ?? 0, String(output.dropLast(3)))
        APIDescription.expect(status: status, body: body, of: path, curlOptions: options)
        return (status, body)
    }

    /// Waits until the API's object of the channel `name` meets `condition`, and returns it. It is empty for no channel.
    @discardableResult
    public func channel(_ name: String, until condition: ([String: Any]) -> Bool = { _ in true }) async throws
        -> [String: Any]
    {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            let (status, body) = try await request("/api/channels/\(name)")
            let object = status == 200 ? try JSONSerialization.jsonObject(with: Data(body.utf8)) : nil
            let channel = object as? [String: Any] ?? [:]
            if condition(channel) { return channel }
            if ContinuousClock.now > deadline { throw TimedOut("channel \(name): \(body) \(process.errors)") }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Waits until the channel `name` is in `state`.
    @discardableResult
    public func channel(_ name: String, is state: String) async throws -> [String: Any] {
        try await channel(name) { $0["state"] as? String == state }
    }
}
