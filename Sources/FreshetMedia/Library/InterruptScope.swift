import CFFmpeg
package import FreshetCore
import Glibc
import Synchronization

/// A ``MediaInterrupt`` for some threads only, so that one pipeline of a process can stop while the others go on.
package final class InterruptScope: @unchecked Sendable {
    // Safe to share: the C functions access the flag atomically.
    /// Its flag, and behind that one which is always set.
    private let flag: UnsafeMutablePointer<Int32>
    /// The descriptor that ends waits, and how many threads run in the scope.
    private let event: Mutex<(descriptor: Int32, threadCount: Int)>
    private let keepsDescriptor: Bool

    /// A scope that is not interrupted. Unless it `keepsDescriptor`, the last thread that leaves it closes its descriptor.
    package init(keepsDescriptor: Bool = false) throws(StageError) {
        self.keepsDescriptor = keepsDescriptor
        let descriptor = cffmpeg_make_event()
        guard descriptor >= 0 else {
            throw .failure("cannot make an event descriptor: \(FileBytes.errorText())")
        }
        event = Mutex((descriptor, 0))
        flag = .allocate(capacity: 2)
        flag.initialize(to: 0)
        (flag + 1).initialize(to: 1)
    }

    deinit {
        event.withLock { if $0.descriptor >= 0 { close($0.descriptor) } }
        flag.deallocate()
    }

    /// The scope that the calling thread runs in.
    static var current: InterruptScope? {
        cffmpeg_interrupt_owner().map { Unmanaged<InterruptScope>.fromOpaque($0).takeUnretainedValue() }
    }

    /// Runs `body`, whose waits end after ``request()``. Scopes do not nest.
    package func run(_ body: () -> Void) {
        let descriptor = event.withLock { event in
            if event.descriptor < 0 { event.descriptor = cffmpeg_make_event() }
            event.threadCount += 1
            return event.descriptor
        }
        // Without a descriptor nothing could end a wait, so in this call none may begin.
        let interrupted = flag + 1
        cffmpeg_set_thread_interrupt(
            Unmanaged.passUnretained(self).toOpaque(), descriptor < 0 ? interrupted : flag, descriptor)
        withExtendedLifetime(self, body)
        cffmpeg_set_thread_interrupt(nil, nil, -1)
        event.withLock { event in
            event.threadCount -= 1
            guard !keepsDescriptor, event.threadCount == 0, event.descriptor >= 0 else { return }
            close(event.descriptor)
            event.descriptor = -1
        }
    }

    /// Ends every wait in the scope, now and from now on. Any thread.
    package func request() { event.withLock { cffmpeg_request_thread_interrupt(flag, $0.descriptor) } }

    /// True after ``request()``. Any thread.
    var isRequested: Bool { event.withLock { _ in flag.pointee != 0 } }
}
