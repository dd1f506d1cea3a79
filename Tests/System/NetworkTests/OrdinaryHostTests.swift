import Foundation
import TestSupport
import Testing

/// The system tests run under `scripts/ordinary-host`, and its limits reach the program.
@Suite(.timeLimit(.minutes(5)))
struct OrdinaryHostTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// A recorder that waits for a stream, its effective capabilities, and the size of its receive buffer.
    private func startRecorder() async throws -> (Running, capabilities: Int?, bufferSize: Int?) {
        let place = Place.local()
        let recorder = try await Freshet.startReceiver(
            "record", "rtp://127.0.0.1:\(place.port)", scratch.file("a.ts"), listeningOn: place)
        let status = try String(contentsOfFile: "/proc/\(recorder.identifier)/status", encoding: .utf8)
        let socket = try await run("ss", ["-Hulnm", "sport = \(place.port)"]).output
        return (
            recorder, status.firstMatch(of: /CapEff:\s+(\w+)/).flatMap { Int($0.1, radix: 16) },
            socket.firstMatch(of: /rb(\d+)/).flatMap { Int($0.1) }
        )
    }

    @Test func `a recorder has no capabilities, a small buffer and 1024 files`() async throws {
        let (recorder, capabilities, bufferSize) = try await startRecorder()
        #expect(capabilities == 0)
        // The kernel doubles the size, for its own bookkeeping.
        #expect(bufferSize == 2 * 212_992)
        let limits = try String(contentsOfFile: "/proc/\(recorder.identifier)/limits", encoding: .utf8)
        #expect(limits.contains(/Max open files +1024\s/), "\(limits)")
    }

    @Test(.needsTunedHost(.capabilities, "it tests the trait"))
    func `a test lifts only the limit that it names`() async throws {
        let (_, capabilities, bufferSize) = try await startRecorder()
        #expect(try #require(capabilities) > 0)
        #expect(bufferSize == 2 * 212_992)
    }

    @Test func `a server's connections use CUBIC, and its key is in the tests' state folder`() async throws {
        let port = Place.local().port
        let server = try Freshet.start("coordinate", "--listen", "127.0.0.1:\(port)", "--stream", "show")
        try await wait(for: "the coordinator", within: 30) { server.errors.contains("coordinating") }
        let script = "exec 3<>/dev/tcp/127.0.0.1/$0 && ss -Htni state established sport = $0"
        let connection = try await run("bash", ["-c", script, "\(port)"])
        #expect(connection.output.contains("cubic"), "\(connection.output) \(connection)")
        let state = try #require(ProcessInfo.processInfo.environment["XDG_STATE_HOME"])
        #expect(state.hasPrefix("/tmp/freshet-host-"))
        #expect(FileManager.default.fileExists(atPath: state + "/freshet/coordinator.pem"))
        try await server.stop()
    }
}
