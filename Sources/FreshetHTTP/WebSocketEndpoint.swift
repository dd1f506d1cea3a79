internal import CHTTP

private var wslay: chttp_wslay { unsafeAddress { chttp_wslay_functions() } }

/// One end of an open WebSocket (RFC 6455).
///
/// wslay reads the peer's frames, and writes control frames and a client's masked messages. A server's messages bypass
/// it, because it would keep a copy of each for each client.
final class WebSocketEndpoint {
    /// What is left after a write.
    enum Progress { case idle, more, closed }

    /// Reading pauses while so many pongs wait. A server gives wslay few bytes at a time, so that this is checked often.
    private static let queuedFrameLimit = 16
    private static let serverFeedByteCount = 256
    /// No further message is taken for a write of this size, so that the handler learns early of a slow peer.
    private static let batchByteCount = 16 << 10
    private static let headerByteLimit = 10
    private static let reasonByteLimit = 123

    /// The peer has sent bytes that are no frames.
    private(set) var hasFailed = false
    /// What this end has closed with.
    private(set) var ownClose: WebSocketClose?
    private let handler: any WebSocketHandler
    private let messageByteLimit: Int
    /// Gives a client's masks; `nil` for a server.
    private let random: (() -> UInt64)?
    private var context: wslay_event_context_ptr?
    /// What wslay's callbacks read and write, for the time of a call.
    private var input = UnsafeRawBufferPointer(start: nil, count: 0)
    private var output: OutputBuffer?
    private var opcode = WSLAY_CONTINUATION_FRAME
    private var incoming: [UInt8] = []
    private var closePayload: [UInt8]?
    /// The rest of a server's message.
    private var outgoing = ByteQueue()

    /// A client's end if it has `random` numbers, or else a server's; `nil` without memory.
    init?(_ handler: any WebSocketHandler, messageByteLimit: Int, random: (() -> UInt64)? = nil) {
        self.handler = handler
        self.messageByteLimit = messageByteLimit
        self.random = random
        var callbacks = Self.callbacks
        var made: wslay_event_context_ptr?
        let initialize = random == nil ? wslay.context_server_init : wslay.context_client_init
        guard initialize(&made, &callbacks, Unmanaged.passUnretained(self).toOpaque()) == 0 else {
            return nil
        }
        context = made
        wslay.config_set_no_buffering(made, 1)
    }

    deinit { wslay.context_free(context) }

    /// What the peer has closed with. It counts also where wslay refuses a reason that is cut within a character.
    var peerClose: WebSocketClose? {
        closePayload.map {
            WebSocketClose(
                code: $0.prefix(2).reduce(0) { $0 << 8 | UInt16($1) },
                reason: String(decoding: $0.dropFirst(2), as: UTF8.self))
        }
    }

    /// Passes the messages in `bytes` to the handler. Returns how many bytes it has consumed.
    func read(_ bytes: UnsafeRawBufferPointer) -> Int {
        input = bytes
        if wslay.recv(context) != 0 { hasFailed = true }
        return bytes.count - input.count
    }

    /// Writes control frames and the handler's messages.
    func write(into buffer: inout OutputBuffer) -> Progress {
        while outgoing.drain(into: &buffer) {
            if wslay.want_write(context) != 0 {
                output = buffer
                if wslay.send(context) != 0 { hasFailed = true }
                buffer = output.take() ?? buffer
                if wslay.want_write(context) != 0 { break }
            }
            if wslay.get_close_sent(context) != 0 { return .closed }
            guard buffer.count < Self.batchByteCount, buffer.free.count >= Self.headerByteLimit, !hasFailed
            else { break }
            switch handler.next() {
            case .later: return .idle
            case .close(let code, let reason): close(WebSocketClose(code: code, reason: reason))
            case .message(let message): begin(message, in: &buffer)
            }
        }
        return .more
    }

    private func begin(_ message: WebSocketMessage, in buffer: inout OutputBuffer) {
        let opcode = UInt8((message.isText ? WSLAY_TEXT_FRAME : WSLAY_BINARY_FRAME).rawValue)
        let count = message.bytes.count
        guard random == nil else {
            return message.bytes.withUnsafeBufferPointer { bytes in
                var raw = wslay_event_msg(opcode: opcode, msg: bytes.baseAddress, msg_length: count)
                if wslay.queue_msg(context, &raw) != 0 { hasFailed = true }
            }
        }
        // §5.2: one unmasked frame, with the shortest form of its length.
        buffer.append(integer: 0x80 | opcode)
        buffer.append(integer: count < 126 ? UInt8(count) : count <= UInt16.max ? 126 : 127)
        if count > UInt16.max {
            buffer.append(integer: UInt64(count))
        } else if count >= 126 {
            buffer.append(integer: UInt16(count))
        }
        outgoing = ByteQueue(message.bytes)
    }

    private func close(_ close: WebSocketClose) {
        ownClose = close
        var reason = String(close.reason.unicodeScalars.prefix(Self.reasonByteLimit))
        while reason.utf8.count > Self.reasonByteLimit { reason.unicodeScalars.removeLast() }
        wslay.shutdown_read(context)
        if wslay.queue_close(context, close.code, reason, reason.utf8.count) != 0 { hasFailed = true }
    }

    // MARK: wslay's callbacks

    private static func at(_ owner: UnsafeMutableRawPointer?) -> WebSocketEndpoint {
        guard let owner else { preconditionFailure("wslay passes the pointer that it was given") }
        return Unmanaged.fromOpaque(owner).takeUnretainedValue()
    }

    private static var callbacks: wslay_event_callbacks {
        typealias End = WebSocketEndpoint
        return wslay_event_callbacks(
            recv_callback: { End.at($4).feed(UnsafeMutableRawBufferPointer(start: $1, count: $2)) },
            send_callback: { End.at($4).emit(UnsafeRawBufferPointer(start: $1, count: $2)) },
            genmask_callback: { _, mask, count, owner in
                let bits = End.at(owner).random?() ?? 0
                for index in 0..<count { mask?[index] = UInt8(truncatingIfNeeded: bits >> (8 * index)) }
                return 0
            },
            on_frame_recv_start_callback: { if let frame = $1?.pointee { End.at($2).beginFrame(frame) } },
            on_frame_recv_chunk_callback: {
                End.at($2).append(
                    UnsafeBufferPointer(start: $1?.pointee.data, count: $1?.pointee.data_length ?? 0))
            },
            on_frame_recv_end_callback: nil,
            on_msg_recv_callback: { End.at($2).endMessage(wslay_opcode(UInt32($1?.pointee.opcode ?? 0))) })
    }

    /// wslay takes no count of zero.
    private func result(of count: Int) -> Int {
        if count > 0 { return count }
        wslay.set_error(context, WSLAY_ERR_WOULDBLOCK.rawValue)
        return -1
    }

    private func feed(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
        guard !input.isEmpty, handler.isReceiving, wslay.get_queued_msg_count(context) < Self.queuedFrameLimit
        else { return result(of: 0) }
        let count = min(input.count, buffer.count, random == nil ? Self.serverFeedByteCount : .max)
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: input[..<count]))
        input = UnsafeRawBufferPointer(rebasing: input[count...])
        return result(of: count)
    }

    private func emit(_ bytes: UnsafeRawBufferPointer) -> Int { result(of: output?.append(bytes) ?? 0) }

    private var isInDataFrame: Bool { opcode.rawValue < WSLAY_CONNECTION_CLOSE.rawValue && ownClose == nil }

    private func beginFrame(_ frame: wslay_event_on_frame_recv_start_arg) {
        opcode = wslay_opcode(UInt32(frame.opcode))
        if opcode == WSLAY_CONNECTION_CLOSE { closePayload = [] }
        guard isInDataFrame, frame.payload_length > messageByteLimit - incoming.count else { return }
        let reason = "a message is longer than \(messageByteLimit) bytes"
        close(WebSocketClose(code: UInt16(WSLAY_CODE_MESSAGE_TOO_BIG.rawValue), reason: reason))
    }

    private func append(_ bytes: UnsafeBufferPointer<UInt8>) {
        if opcode == WSLAY_CONNECTION_CLOSE { closePayload? += bytes }
        if isInDataFrame { incoming += bytes }
    }

    private func endMessage(_ kind: wslay_opcode) {
        guard isInDataFrame else { return }
        exchange(&incoming, with: []).withUnsafeBytes {
            handler.receive($0, isText: kind == WSLAY_TEXT_FRAME)
        }
    }
}
