import Foundation
import TestSupport
import Testing

/// Channels whose source listens.
@Suite(.timeLimit(.minutes(5)))
struct ServeListenerTests {
    @Test("A channel takes one publisher after the other without back-off")
    func publishers() async throws {
        let port = Place.local().port
        let served = try await Served(
            "channels: { show: { source: 'tcp://127.0.0.1:\(port)?listen=1' } }", in: try Scratch())
        let publish = "head -c 1880 \"$0\" >/dev/tcp/127.0.0.1/\(port)"
        let publisher = try Running(
            "bash", ["-c", "for _ in {1..2000}; do \(publish); sleep 0.02; done", TestMedia.clip("clip.ts")])
        // With back-off, so many restarts take minutes.
        try await served.channel("show") { $0["restarts"] as? Int ?? 0 >= 25 }
        publisher.signal(SIGTERM)
        #expect(try await served.process.stop().status == 0)
    }
}
