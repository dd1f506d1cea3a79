import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FileOutputTests {
    /// In a process of its own, because an interrupt holds for all of it.
    @Test func `a program that is to end waits for neither end of a pipe`() async {
        await #expect(processExitsWith: .success) {
            // Whoever waits is ended, and has failed.
            alarm(20)
            let clips = try Clips()
            let path = clips.path("pipe")
            try #require(mkfifo(path, 0o600) == 0)
            MediaInterrupt.request()
            _ = try MediaInput(.init(location: path))
            _ = try FileOutput(OutputReservation(path: path, policy: .replace))
        }
    }
}
