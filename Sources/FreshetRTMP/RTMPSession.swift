/// The server's side of one RTMP connection that may publish. Bytes go in; replies, events and FLV come out.
///
/// After ``receive(_:)``, call ``next()`` until it returns `nil`, then send ``reply`` and pass on ``flv``.
package struct RTMPSession {
    /// What the server must act on.
    package enum Event: Equatable {
        /// The client asks to publish. Nothing more is read before ``accept()``.
        case publish(RTMPPath)
        /// It has ended its stream, whose rest is in ``flv``. It may publish again.
        case unpublish
        /// A clause about the client, for the log.
        case notice(String)
    }

    private enum State { case new, connected, awaitingAuthorization, publishing(FLVWriter) }

    /// The most bytes that a client may send while it does not publish, the handshake included.
    package static let setupByteLimit = 32 << 10
    /// The most bytes of replies that a client may leave unread.
    package static let replyByteLimit = 64 << 10

    /// The stream, in whole tags. The caller removes what it has passed on.
    package var flv: [UInt8] = []
    private let level: FLVLevel
    private var state = State.new
    private var handshake = RTMPHandshake()
    private var chunks = ChunkReader()
    private var replies = RTMPReplies()
    private var input: [UInt8] = []
    private var position = 0
    private var setupByteCount = 0
    private var notices: [String] = []
    private var application = ""
    private var createdCount = 0
    private var streamID: UInt32 = 0
    /// After so many bytes the client gets an acknowledgement.
    private var windowByteCount = RTMPReplies.acknowledgementInterval
    private var receivedByteCount = 0
    private var acknowledgedByteCount = 0

    /// A session whose FLV goes to a demuxer of `level`.
    package init(level: FLVLevel) { self.level = level }

    /// The bytes for the client. The caller removes what it has sent.
    package var reply: [UInt8] {
        get { replies.bytes }
        set { replies.bytes = newValue }
    }

    /// True once the client has finished the handshake.
    package var isHandshakeComplete: Bool { handshake.isDone }

    /// Takes bytes from the client.
    package mutating func receive(_ bytes: ArraySlice<UInt8>) {
        input.removeFirst(position)
        position = 0
        input += bytes
        receivedByteCount += bytes.count
        if receivedByteCount - acknowledgedByteCount >= windowByteCount, replies.bytes.isEmpty {
            acknowledgedByteCount = receivedByteCount
            replies.control(.acknowledgement, receivedByteCount)
        }
    }

    /// Reads up to the next event; `nil` when all is read. After an error the session is over.
    package mutating func next() throws(RTMPError) -> Event? {
        while true {
            if !notices.isEmpty { return .notice(notices.removeFirst()) }
            if case .awaitingAuthorization = state { return nil }
            guard let message = try nextMessage() else { return nil }
            let event = try handle(message)
            guard replies.bytes.count <= RTMPSession.replyByteLimit else {
                throw RTMPError("it does not read the server's replies")
            }
            if let event { return event }
        }
    }

    /// Lets the client publish.
    package mutating func accept() {
        state = .publishing(FLVWriter(level: level))
        var id: [UInt8] = []
        id.append(streamID, byteCount: 4)
        replies.userControl(event: 0, id[...])
        replies.status("NetStream.Publish.Start", "Publishing.", streamID: streamID)
    }

    /// Replies that the client cannot publish, or no longer. The session is then over.
    package mutating func refuse(_ description: String) {
        guard handshake.isDone else { return }
        // OBS gives up at this code, and shows its message about the stream key.
        replies.status("NetStream.Publish.Denied", description, isError: true, streamID: streamID)
    }

    private mutating func nextMessage() throws(RTMPError) -> RTMPMessage? {
        var rest = input[position...]
        if !handshake.isDone { try handshake.read(&rest, reply: &replies.bytes) }
        let message = handshake.isDone ? try chunks.next(from: &rest) : nil
        let count = input.count - position - rest.count
        position += count
        if case .publishing = state { return message }
        setupByteCount += count
        guard setupByteCount <= RTMPSession.setupByteLimit else {
            throw RTMPError("it sent more than \(RTMPSession.setupByteLimit >> 10) KiB without publishing")
        }
        return message
    }

    private mutating func handle(_ message: RTMPMessage) throws(RTMPError) -> Event? {
        switch message.kind {
        case .command, .amf3Command:
            return try command(AMFValue.values(in: message.amf), streamID: message.streamID)
        case .windowSize:
            windowByteCount = min(max(1024, Int(try message.number())), RTMPReplies.acknowledgementInterval)
        case .userControl:
            // A ping request gets a ping response.
            if message.payload.starts(with: [0, 6]) {
                replies.userControl(event: 7, message.payload.dropFirst(2).prefix(4))
            }
        default:
            guard case .publishing(var writer) = state else { return nil }
            if message.kind == .aggregate {
                for part in try message.parts() { try writer.write(part, into: &flv, notices: &notices) }
            } else {
                try writer.write(message, into: &flv, notices: &notices)
            }
            state = .publishing(writer)
        }
        return nil
    }

    private mutating func command(_ values: [AMFValue], streamID: UInt32) throws(RTMPError) -> Event? {
        func value(_ index: Int) -> AMFValue? { values.dropFirst(index).first }
        guard let name = value(0)?.text else { throw RTMPError("it sent a command without a name") }
        let transaction = value(1)?.number ?? 0
        switch (name, state) {
        case ("connect", .new):
            application = value(2)?["app"]?.text ?? ""
            state = .connected
            replies.connected(
                transaction: transaction, objectEncoding: value(2)?["objectEncoding"]?.number ?? 0)
        case (_, .new): throw RTMPError("it sent a command before connect")
        case ("releaseStream", .connected): replies.result(.null, transaction: transaction)
        case ("FCPublish", .connected):
            replies.result(.null, transaction: transaction)
            replies.status("NetStream.Publish.Start", "", streamID: 0, name: "onFCPublish")
        case ("createStream", _):
            createdCount += 1
            replies.result(.number(Double(createdCount)), transaction: transaction)
        case ("publish", .connected):
            (self.streamID, state) = (streamID, .awaitingAuthorization)
            return .publish(RTMPPath(application, value(3)?.text ?? ""))
        case ("publish", _): throw RTMPError("it publishes two streams on one connection")
        case ("play", _), ("play2", _):
            replies.status(
                "NetStream.Play.Failed", "This server only accepts publishers.", isError: true,
                streamID: streamID)
            throw RTMPError("it asks to play, and this port only accepts publishers")
        case ("deleteStream", .publishing), ("closeStream", .publishing):
            (state, setupByteCount) = (.connected, 0)
            return .unpublish
        default: break
        }
        return nil
    }
}
