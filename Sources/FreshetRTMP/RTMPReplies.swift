/// What a server sends to a publisher.
struct RTMPReplies {
    private static let chunkSize = 4096
    private static let windowByteCount = 5_000_000
    /// The most bytes between two acknowledgements. A client pauses when a whole window is unacknowledged (§5.4.5). More
    /// frequent ones would harm: a client that closes with unread bytes resets the connection, and loses its own last ones.
    static let acknowledgementInterval = windowByteCount / 2

    /// What has not been sent yet.
    var bytes: [UInt8] = []
    private var chunkSize = 128

    /// A protocol control message of one number, which `more` follows.
    mutating func control(_ kind: RTMPMessage.Kind, _ number: Int, more: [UInt8] = []) {
        var payload: [UInt8] = []
        payload.append(number, byteCount: 4)
        add(RTMPMessage(kind: kind, payload: (payload + more)[...]), chunkStream: 2)
    }

    /// A user control message (§7.1.7).
    mutating func userControl(event: UInt8, _ data: ArraySlice<UInt8>) {
        add(RTMPMessage(kind: .userControl, payload: [0, event] + data), chunkStream: 2)
    }

    /// The answer to `connect`.
    mutating func connected(transaction: Double, objectEncoding: Double) {
        control(.windowSize, RTMPReplies.windowByteCount)
        control(.peerBandwidth, RTMPReplies.windowByteCount, more: [2])
        // FFmpeg then uses this size too.
        control(.setChunkSize, RTMPReplies.chunkSize)
        chunkSize = RTMPReplies.chunkSize
        let server = AMFValue(["fmsVer": .text("FMS/3,0,1,123"), "capabilities": .number(31)])
        let status = AMFValue([
            "level": .text("status"), "code": .text("NetConnection.Connect.Success"),
            "description": .text("Connection succeeded."), "objectEncoding": .number(objectEncoding),
        ])
        command([.text("_result"), .number(transaction), server, status])
    }

    /// The result of a command, unless the client expects none.
    mutating func result(_ value: AMFValue, transaction: Double) {
        if transaction != 0 { command([.text("_result"), .number(transaction), .null, value]) }
    }

    /// `onStatus`, or a command of the same form.
    mutating func status(
        _ code: String, _ description: String, isError: Bool = false, streamID: UInt32,
        name: String = "onStatus"
    ) {
        let status = AMFValue([
            "level": .text(isError ? "error" : "status"), "code": .text(code),
            "description": .text(description),
        ])
        command([.text(name), .number(0), .null, status], streamID: streamID)
    }

    private mutating func command(_ values: [AMFValue], streamID: UInt32 = 0) {
        var payload: [UInt8] = []
        for value in values { value.write(into: &payload) }
        add(
            RTMPMessage(kind: .command, streamID: streamID, payload: payload[...]),
            chunkStream: streamID == 0 ? 3 : 5)
    }

    private mutating func add(_ message: RTMPMessage, chunkStream: UInt8) {
        message.write(chunkStream: chunkStream, chunkSize: chunkSize, into: &bytes)
    }
}
