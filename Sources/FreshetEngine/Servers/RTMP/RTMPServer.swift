package import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// One RTMP port and one thread for all streams of a ``PublishDirectory``. It stops when it is released.
package final class RTMPServer {
    private final class Control: Sendable {
        let wakeup: Wakeup
        let isStopping = Atomic(false)

        init() throws(SystemCallError) { wakeup = try Wakeup() }
    }

    private let control: Control
    private let thread: LoopThread

    /// Listens at `address`.
    package init(at address: PublishAddress, directory: PublishDirectory) throws(StageError) {
        let (listener, control): (TCPListener, Control)
        do throws(SystemCallError) {
            (listener, control) = (try TCPListener(address.host, port: address.port), try Control())
        } catch { throw .failure("RTMP \(error.message)") }
        let thread = LoopThread(name: "freshet-rtmp") {
            do throws(SystemCallError) {
                let loop = try RTMPLoop(listener, directory: directory, wakeup: control.wakeup)
                defer { loop.closeAll() }
                while !control.isStopping.load(ordering: .acquiring) { try loop.turn() }
            } catch { directory.log.add(.warning, "the RTMP server has failed: \(error.message)") }
        }
        guard let thread else { throw .failure("cannot start a thread for RTMP") }
        (self.control, self.thread) = (control, thread)
    }

    deinit {
        control.isStopping.store(true, ordering: .releasing)
        control.wakeup.signal()
        thread.join()
    }
}
