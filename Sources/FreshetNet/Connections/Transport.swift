/// The bytes of one connection, over TCP or TLS. No call blocks.
final class Transport {
    /// How a connection begins.
    enum Opening {
        /// It has been accepted, and speaks TLS if there is an identity.
        case server(TLSIdentity?)
        /// It is still connecting to `host`.
        case client(TLSClientContext, host: String, pin: [UInt8]?)
    }

    /// The first byte of a TLS connection (RFC 8446 §5.1).
    private static let handshakeRecord: UInt8 = 22

    let socket: TCPConnection
    let writer: SocketWriter
    /// The client has sent plain text where TLS is expected.
    private(set) var lacksTLS = false
    private let buffers: LoopBuffers
    /// `nil` after the first step of the handshake.
    private var opening: Opening?
    private var tls: TLSSession?

    init(_ socket: TCPConnection, _ opening: Opening, buffers: LoopBuffers, budget: ByteBudget? = nil) {
        self.socket = socket
        self.buffers = buffers
        writer = SocketWriter(socket, buffers: buffers, budget: budget)
        if case .server(nil) = opening { return }
        self.opening = opening
    }

    /// True until application data can be sent.
    var isHandshaking: Bool { opening != nil || tls?.isEstablished == false }

    /// True from the first step of a TLS handshake on.
    var isSecure: Bool { tls != nil }

    /// True while a client waits for its socket to become writable, and must then ``read(deliver:)``.
    var isConnecting: Bool { if case .client = opening { true } else { false } }

    /// Reads once, and goes on with the handshake. Returns false when the peer has closed its sending direction.
    func read(deliver: (UnsafeRawBufferPointer) -> Void) throws(ConnectionFailure) -> Bool {
        if isConnecting, let error = socket.error { throw .other(error.description) }
        guard let count = socket.receive(into: buffers.received) else { return try end() }
        let input = UnsafeRawBufferPointer(rebasing: buffers.received[..<count])
        if count > 0 || isConnecting, let opening = opening.take() {
            try begin(opening, with: input)
        }
        guard let tls else {
            deliver(input)
            return true
        }
        let isOpen = try tls.receive(input, using: buffers.plain, deliver: deliver)
        return isOpen ? true : try end()
    }

    private func end() throws(ConnectionFailure) -> Bool {
        if isHandshaking { throw .other("it has closed the connection") }
        return false
    }

    private func begin(_ opening: Opening, with input: UnsafeRawBufferPointer) throws(ConnectionFailure) {
        switch opening {
        case .server(let identity?) where input.first == Self.handshakeRecord:
            tls = withExtendedLifetime(identity) { TLSSession(identity.context, writer: writer) }
        case .client(let client, let host, let pin):
            tls = withExtendedLifetime(client) {
                TLSSession(client.context, host: host, pin: pin, writer: writer)
            }
        case .server:
            lacksTLS = true
            return
        }
        if tls == nil { throw .other("OpenSSL cannot start a session") }
    }

    /// Sends what `fill` writes. The writer must have been flushed.
    func send<Result>(by fill: (inout OutputBuffer) -> Result) throws(ConnectionFailure) -> Result {
        var output = OutputBuffer(buffers.plain)
        let result = fill(&output)
        if output.count == 0 { return result }
        guard let tls else {
            writer.send(output.bytes)
            return result
        }
        guard tls.send(output.bytes) else { throw .other("TLS has failed") }
        return result
    }

    /// Ends TLS, and closes the sending direction once all is sent. Later input is not decrypted.
    func shutDown() {
        tls.take()?.shutDown()
        writer.shutDownWhenSent()
    }
}
