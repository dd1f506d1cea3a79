import CFFmpeg
import FreshetCore
import Glibc
import Synchronization

/// One connection of an encoder: the bytes that a server has received from it and the input has not yet read.
///
/// The server writes from one thread and never waits. It ends the publisher with ``end(_:)``, and closes the connection
/// once ``isEnded`` is true. Bytes that were written before the end are still read.
package final class Publisher: Sendable {
    /// What the bytes are.
    package enum Container: Sendable { case flv, transportStream }

    /// Who publishes, and how.
    package struct Peer: Sendable {
        /// `rtmp` or `srt`.
        package let protocolName: String
        /// The encoder's address and port.
        package let address: String
        /// What it sends.
        package let container: Container

        /// A peer at `address`.
        package init(protocolName: String, address: String, container: Container) {
            (self.protocolName, self.address, self.container) = (protocolName, address, container)
        }

        /// What the log calls it.
        package var name: String { "the \(protocolName.uppercased()) publisher at \(address)" }
    }

    private struct State {
        var bytes: [UInt8] = []
        var lastWrite = SilenceTimeout.now()
        var isEnded = false
        var hasEndedInOrder = false
        var isDropping = false
        /// When a part of a frame last came.
        var lastPart: Int64?
    }

    /// With so many unread bytes it ``isFull``.
    package static let backPressureByteCount = 256 << 10
    /// ``writeOrDrop(_:)`` keeps at most so many.
    package static let dropByteCount = 8 << 20

    /// Who it is.
    package let peer: Peer
    /// When it was admitted, in seconds since 1970.
    package let startTime: Int = time(nil)
    private let state = Mutex(State())
    private let event: ReadEvent
    private let log: PublishPoint.Log
    private let wakeServer: @Sendable () -> Void

    init(_ peer: Peer, log: PublishPoint.Log, wakeServer: @escaping @Sendable () -> Void) throws(StageError) {
        event = try ReadEvent()
        (self.peer, self.log, self.wakeServer) = (peer, log, wakeServer)
    }

    /// True while a server with flow control must not read from the connection. It is woken when that changes.
    package var isFull: Bool { state.withLock { $0.bytes.count >= Publisher.backPressureByteCount } }

    /// True when it takes no more bytes. The server is woken when another thread ends it.
    package var isEnded: Bool { state.withLock { $0.isEnded } }

    /// Adds all of `bytes`. For a server that heeds ``isFull``.
    package func write(_ bytes: UnsafeRawBufferPointer) { append(bytes, limit: .max) }

    /// Adds `bytes`, or counts and logs them as dropped when too many are unread. For a server without flow control.
    package func writeOrDrop(_ bytes: UnsafeRawBufferPointer) {
        append(bytes, limit: Publisher.dropByteCount)
    }

    /// Bytes have come that are not due yet, so the publisher is not silent.
    package func noteActivity() { state.withLock { $0.lastWrite = SilenceTimeout.now() } }

    /// A part of a frame has come, which the server holds until it is whole.
    package func notePartialFrame() {
        state.withLock { state in
            state.lastWrite = SilenceTimeout.now()
            state.lastPart = state.lastWrite
        }
    }

    var partialFrameSilence: Nanoseconds? {
        state.withLock { $0.lastPart }.map { Nanoseconds(SilenceTimeout.now() - $0) }
    }

    /// Puts `bytes` in front of the unread ones.
    func prepend(_ bytes: [UInt8]) { state.withLock { $0.bytes.insert(contentsOf: bytes, at: 0) } }

    /// Counts packets that were lost on the network.
    package func countLoss(packetCount: Int) { log.lostPacketCount.add(packetCount, ordering: .relaxed) }

    private func append(_ bytes: UnsafeRawBufferPointer, limit: Int) {
        let (mustSignal, beginsToDrop) = state.withLock { state in
            if state.isEnded || bytes.isEmpty { return (false, false) }
            state.lastWrite = SilenceTimeout.now()
            guard bytes.count <= limit - state.bytes.count else {
                log.droppedByteCount.add(bytes.count, ordering: .relaxed)
                defer { state.isDropping = true }
                return (false, !state.isDropping)
            }
            state.bytes.append(contentsOf: bytes)
            return (state.bytes.count == bytes.count, false)
        }
        if mustSignal { event.signal() }
        if beginsToDrop { warn("sends faster than the channel plays; dropping bytes") }
    }

    /// Logs a warning that begins with the publisher's name and goes on with `text`.
    package func warn(_ text: String) { log.report(.warning, "\(peer.name) \(text)") }

    /// True when its encoder has ended the stream on purpose.
    var hasEndedInOrder: Bool { state.withLock { $0.hasEndedInOrder } }

    /// Ends it because its encoder has said that the stream is over.
    package func finish() {
        state.withLock { if !$0.isEnded { $0.hasEndedInOrder = true } }
        end()
    }

    /// Ends it, from any thread. `problem` completes "… was disconnected: "; `nil` when the peer has left by itself.
    package func end(_ problem: String? = nil) {
        let wasEnded = state.withLock { state in
            defer { state.isEnded = true }
            return state.isEnded
        }
        if wasEnded { return }
        if let problem {
            log.report(.warning, "\(peer.name) was disconnected: \(problem)")
        } else {
            log.report(.info, "\(peer.name) has left")
        }
        event.signal()
        wakeServer()
    }

    /// How long it has sent nothing. Back-pressure is not silence.
    var silence: Nanoseconds {
        state.withLock {
            $0.bytes.count >= Publisher.backPressureByteCount
                ? .zero : Nanoseconds(SilenceTimeout.now() - $0.lastWrite)
        }
    }

    /// Exchanges the empty `bytes` for all unread ones; false when there are none and none will come.
    func take(into bytes: inout [UInt8]) -> Bool {
        let (wasFull, isEnded) = state.withLock { state in
            swap(&state.bytes, &bytes)
            let wasFull = bytes.count >= Publisher.backPressureByteCount
            if wasFull { state.lastWrite = SilenceTimeout.now() } else { state.isDropping = false }
            return (wasFull, state.isEnded)
        }
        if wasFull { wakeServer() }
        return !bytes.isEmpty || !isEnded
    }

    /// Waits up to `milliseconds` for bytes or the end; false when interrupted.
    func wait(milliseconds: Int32) -> Bool { event.wait(milliseconds: milliseconds) }
}
