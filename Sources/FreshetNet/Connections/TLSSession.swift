import CTLS
import FreshetCore

/// How a client knows its servers. Its sessions share it.
final class TLSClientContext {
    let context: OpaquePointer

    /// Without `usesAuthorities`, any certificate passes, and the caller must check its pin.
    init(usesAuthorities: Bool) throws(ControlError) {
        var message = [CChar](repeating: 0, count: 512)
        guard let context = ctls_client_context(usesAuthorities, &message, message.count) else {
            throw .failure(String(terminated: message))
        }
        self.context = context
    }

    deinit { ctls_context_close(context) }
}

/// Why a connection has ended, or could not be made.
enum ConnectionFailure: Error, Equatable {
    /// No authority of the system vouches for the server.
    case untrusted
    /// The server does not have the pinned key.
    case wrongKey
    case other(String)
}

/// One end of a TLS connection. Its encrypted output goes to a ``SocketWriter``.
final class TLSSession {
    /// True once the handshake is complete, and the peer is who it should be.
    private(set) var isEstablished = false
    private let session: OpaquePointer
    private let writer: SocketWriter
    private let pin: [UInt8]?

    /// A client's end if there is a `host`, which must have the key of `pin` if there is one; `nil` without memory.
    init?(_ context: OpaquePointer, host: String? = nil, pin: [UInt8]? = nil, writer: SocketWriter) {
        let output: ctls_output = { owner, bytes, count in
            Unmanaged<SocketWriter>.fromOpaque(owner).takeUnretainedValue()
                .gather(UnsafeRawBufferPointer(start: bytes, count: count))
        }
        let isName = host.map { SocketAddress($0, port: 0) == nil } ?? false
        guard
            let session = ctls_session_open(
                context, host, isName, output, Unmanaged.passUnretained(writer).toOpaque())
        else { return nil }
        self.session = session
        self.writer = writer
        self.pin = pin
    }

    deinit { ctls_session_close(session) }

    /// Consumes `input`, and passes what that decrypts to in `buffer` to `deliver`. Returns false at the peer's end.
    /// A client begins its handshake by a call without input.
    func receive(
        _ input: UnsafeRawBufferPointer, using buffer: UnsafeMutableRawBufferPointer,
        deliver: (UnsafeRawBufferPointer) -> Void
    ) throws(ConnectionFailure) -> Bool {
        guard let start = buffer.baseAddress else { return true }
        defer { writer.sendGathered() }
        ctls_session_set_input(session, input.baseAddress, input.count)
        while true {
            let result = Int(ctls_session_read(session, start, Int32(buffer.count)))
            if result == CTLS_UNTRUSTED { throw .untrusted }
            if result == CTLS_FAILED {
                throw .other("TLS has failed: \(String(cString: ctls_failure_reason()))")
            }
            if !isEstablished, result > 0 || ctls_session_is_established(session) { try checkPin() }
            guard result > 0 else { return result != CTLS_END }
            deliver(UnsafeRawBufferPointer(start: start, count: result))
        }
    }

    /// Whoever has the pinned key is meant, whatever its certificate says of names and dates.
    private func checkPin() throws(ConnectionFailure) {
        if let pin {
            var found = [UInt8](repeating: 0, count: 32)
            guard ctls_session_peer_pin(session, &found), found == pin else { throw .wrongKey }
        }
        isEstablished = true
    }

    /// Encrypts and sends `bytes`. Returns false on failure.
    func send(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let start = bytes.baseAddress else { return true }
        defer { writer.sendGathered() }
        return ctls_session_write(session, start, Int32(bytes.count))
    }

    /// Sends a close_notify alert.
    func shutDown() {
        ctls_session_shut_down(session)
        writer.sendGathered()
    }
}
