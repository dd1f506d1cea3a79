/// The server's side of the handshake (RTMP 1.0 §5.2).
///
/// S1 has the version 0. Clients that sign C1 with a digest then fall back to this plain form.
struct RTMPHandshake {
    static let packetByteCount = 1536
    private static let version: UInt8 = 3

    private var hasAnswered = false
    private(set) var isDone = false

    /// Reads C0, C1 and C2 as far as they are whole, and appends the answer to `reply`.
    mutating func read(_ input: inout ArraySlice<UInt8>, reply: inout [UInt8]) throws(RTMPError) {
        if !hasAnswered {
            guard let version = input.first else { return }
            if version == 0x16 { throw RTMPError("it uses TLS; publish to rtmp://, not rtmps://") }
            guard version == RTMPHandshake.version else { throw RTMPError("it does not speak RTMP") }
            guard let c1 = input.take(1 + RTMPHandshake.packetByteCount)?.dropFirst() else { return }
            // The random part of S1 need only differ from that of C1.
            reply += [version] + repeatElement(0, count: 8) + c1.dropFirst(8).map { ~$0 } + c1
            hasAnswered = true
        }
        // Clients do not agree on what C2 echoes.
        isDone = input.take(RTMPHandshake.packetByteCount) != nil
    }
}
