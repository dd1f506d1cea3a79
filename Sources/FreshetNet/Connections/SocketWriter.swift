/// The memory that all connections of one loop use in turn, so that a connection which keeps up has none of its own.
final class LoopBuffers {
    /// Four TLS records.
    let plain = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 64)
    /// The same with the records' overhead.
    let encrypted = UnsafeMutableRawBufferPointer.allocate(byteCount: 65 << 10, alignment: 64)
    /// One record.
    let received = UnsafeMutableRawBufferPointer.allocate(byteCount: 17 << 10, alignment: 64)

    deinit { for buffer in [plain, encrypted, received] { buffer.deallocate() } }
}

/// Sends on a TCP connection, and keeps what the kernel does not take.
final class SocketWriter {
    /// All bytes that the kernel has taken.
    private(set) var sentByteCount = 0
    private let socket: TCPConnection
    private var gathered: OutputBuffer
    private var unsent = ByteQueue()
    private var share: SendBufferShare?
    private var mustShutDown = false

    /// A writer whose bytes in the kernel count against `budget`, if there is one.
    init(_ socket: TCPConnection, buffers: LoopBuffers, budget: ByteBudget?) {
        self.socket = socket
        gathered = OutputBuffer(buffers.encrypted)
        share = budget.map(SendBufferShare.init)
    }

    /// The bytes that wait for the kernel.
    var unsentByteCount: Int { unsent.count }

    func send(_ bytes: UnsafeRawBufferPointer) {
        let count = unsent.isEmpty ? write(bytes) : 0
        if count < bytes.count { unsent.append(UnsafeRawBufferPointer(rebasing: bytes[count...])) }
    }

    /// Adds `bytes` to one write. The caller must call ``sendGathered()`` before the loop serves another connection.
    func gather(_ bytes: UnsafeRawBufferPointer) {
        let count = gathered.append(bytes)
        guard count < bytes.count else { return }
        sendGathered()
        send(UnsafeRawBufferPointer(rebasing: bytes[count...]))
    }

    func sendGathered() {
        if gathered.count > 0 { send(gathered.bytes) }
        gathered.count = 0
    }

    /// Sends what waits. Returns true when the kernel has taken all.
    func flush() -> Bool {
        if !unsent.isEmpty { unsent.consume(by: write) }
        guard unsent.isEmpty else { return false }
        if exchange(&mustShutDown, with: false) { socket.shutDown() }
        return true
    }

    /// Has the flush that sends the last byte close the sending direction.
    func shutDownWhenSent() { mustShutDown = true }

    private func write(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = socket.send(bytes)
        sentByteCount += count
        switch share?.noteSent(count, queued: socket.queuedByteCount) {
        case .fix(let byteCount): socket.set(.sendBuffer(byteCount))
        case .release: socket.set(.automaticBuffers)
        case nil: break
        }
        return count
    }
}
