import CFFmpeg
package import FreshetCore
import Glibc

/// A ``MediaInterrupt`` for some threads only, so that one pipeline of a process can stop while the others go on.
package final class InterruptScope: @unchecked Sendable {
    // Safe to share: the C functions access the flag atomically.
    private let flag: UnsafeMutablePointer<Int32>
    private let descriptor: Int32

    /// A scope that is not interrupted.
    package init() throws(StageError) {
        descriptor = cffmpeg_make_event()
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
        flag = .allocate(capacity: 1)
        flag.initialize(to: 0)
    }

    deinit {
        close(descriptor)
        flag.deallocate()
    }

    /// The scope that the calling thread runs in.
    static var current: InterruptScope? {
        cffmpeg_interrupt_owner().map { Unmanaged<InterruptScope>.fromOpaque($0).takeUnretainedValue() }
    }

    /// Runs `body`, whose waits end after ``request()``. Scopes do not nest.
    package func run(_ body: () -> Void) {
        cffmpeg_set_thread_interrupt(Unmanaged.passUnretained(self).toOpaque(), flag, descriptor)
        withExtendedLifetime(self, body)
        cffmpeg_set_thread_interrupt(nil, nil, -1)
    }

    /// Ends every wait in the scope, now and from now on. Any thread.
    package func request() { cffmpeg_request_thread_interrupt(flag, descriptor) }
}
