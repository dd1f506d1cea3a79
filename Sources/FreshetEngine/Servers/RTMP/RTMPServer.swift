package import FreshetCore
internal import FreshetMedia
package import FreshetNet
internal import Synchronization

/// One RTMP port and one thread for all streams of a ``PublishDirectory``. It stops when it is released.
package final class RTMPServer {
    private final class Control: Sendable {
        let wakeup: Wakeup
        let isStopping = Atomic(false)

        init() throws(SystemCallError) { wakeup = try Wakeup() }
    }

    /// Where it takes connections.
    package let listener: TCPListener
    private let control: Control
    private let thread: LoopThread

    /// Opens `address` for a server. The address may overlap with those of the `replaced` listeners.
    package static func listen(at address: PublishAddress, replacing replaced: [TCPListener] = [])
        throws(StageError) -> TCPListener
    {
        do { return try TCPListener(address.host, port: address.port, replacing: replaced) } catch {
            throw .failure("RTMP \(error.message)")
        }
    }

    /// Listens at `address`.
    package convenience init(at address: PublishAddress, directory: PublishDirectory) throws(StageError) {
        try self.init(try RTMPServer.listen(at: address), directory: directory)
    }

    /// Serves at `listener`.
    package init(_ listener: TCPListener, directory: PublishDirectory) throws(StageError) {
        let control: Control
        do { control = try Control() } catch { throw .failure("RTMP \(error.message)") }
        self.listener = listener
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
