import Foundation
import FreshetCore
@testable import FreshetGateway
import FreshetMedia
import Synchronization
import TestSupport
import Testing

@testable import FreshetEngine

struct PushConnectionTests {
    private func connect(_ url: String) throws -> PushConnection {
        try PushConnection(
            url: url, trust: MediaInput.Options(location: url).trust, transcodes: true, random: PRNG(seed: 1))
    }

    /// The process crashes if it exits while a connection's thread is still in libsrt.
    private func stopAndWait(_ connections: [PushConnection]) async throws {
        for connection in connections { connection.stop() }
        try await wait(for: "the end of the connections", within: 60) {
            connections.allSatisfy { $0.takeStatus().hasEnded }
        }
    }

    @Test func `a listener has failed without its port, and is healthy before and after a caller`()
        async throws
    {
        let place = Place.local()
        let script =
            "import socket, time; s = socket.socket(type=socket.SOCK_DGRAM); "
            + "s.bind(('127.0.0.1', \(place.port))); time.sleep(900)"
        let holder = try Running("python3", ["-c", script])
        try await place.isHeard(by: holder)
        let listener = try connect(place.url("srt", "mode=listener"))
        defer { listener.stop() }
        var status: PushConnection.Status { listener.status.withLock { $0 } }
        try await wait(for: "two failures", within: 30) { status.failureCount >= 2 }
        #expect(status.phase == .failed && status.failure?.hasPrefix("cannot bind the port") == true)
        #expect(status.notices.count == 1)
        try await holder.stop(SIGTERM)
        try await wait(for: "the port", within: 30) { status.phase == .listening }
        let failureCount = status.failureCount

        let caller = try Running("ffmpeg", ["-v", "quiet", "-i", place.url("srt"), "-f", "null", "-"])
        let packet: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: 184)
        func feed(until phase: PushConnection.Status.Phase) async throws {
            try await wait(for: "\(phase)", within: 60) {
                packet.withUnsafeBytes(listener.ring.append)
                return status.phase == phase
            }
        }
        try await feed(until: .sending)
        try await caller.stop(SIGTERM, within: 30)
        try await feed(until: .listening)
        #expect(status.failure == nil && status.failureCount == failureCount)
        try await stopAndWait([listener])
    }

    @Test func `each of two listeners and their callers learns only of its own refusal`() async throws {
        let (one, two) = (Place.local(), Place.local())
        let listeners = try [one, two].map {
            try connect($0.url("srt", "mode=listener&passphrase=0123456789"))
        }
        let callers = [try connect(one.url("srt", "passphrase=9876543210")), try connect(two.url("srt"))]
        defer { for connection in listeners + callers { connection.stop() } }
        let reasons = ["the passphrases differ", "only one side has a passphrase"]
        for (listener, (caller, reason)) in zip(listeners, zip(callers, reasons)) {
            try await wait(for: "three refusals", within: 60) {
                caller.status.withLock { $0.failureCount >= 3 }
            }
            let (calling, listening) = (caller.takeStatus(), listener.takeStatus())
            #expect(
                calling.phase == .failed && calling.failure == "the peer refused the connection: " + reason)
            #expect(listening.phase == .listening && listening.failureCount == 0)
            #expect(listening.notices == ["\(listening.url): a caller was refused: \(reason)"])
        }
        try await stopAndWait(listeners + callers)
    }
}
