import CFFmpeg
import FreshetCore
import Glibc

/// Wakes one thread whose wait ``MediaInterrupt`` must end too.
final class ReadEvent: Sendable {
    private let descriptor: Int32

    init() throws(StageError) {
        descriptor = cffmpeg_make_event()
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
    }

    deinit { close(descriptor) }

    /// Ends the current wait, or else the next one.
    func signal() {
        var one: UInt64 = 1
        _ = write(descriptor, &one, 8)
    }

    /// Waits up to `milliseconds` (-1: no limit) for a signal; false when interrupted.
    func wait(milliseconds: Int32) -> Bool {
        let outcome = cffmpeg_wait_readable(descriptor, milliseconds)
        var count: UInt64 = 0
        if outcome > 0 { _ = read(descriptor, &count, 8) }
        return outcome >= 0
    }
}
