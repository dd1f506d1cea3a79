internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// The latency and MSS that a caller has negotiated, and the limits on them.
struct SRTTerms {
    /// At this latency, a publisher's buffer holds 18 Mbit/s in messages of the full size.
    private static let latencyLimit = Nanoseconds.seconds(20)

    let latency: Nanoseconds
    private let mss: Int
    /// The headers of IP, UDP and SRT.
    private let headerByteCount: Int

    /// Those of the connection `socket`, whose caller has `admission`.
    init(_ socket: SRTSocket, _ admission: SRTAdmission) {
        latency = admission.id.mode == .publish ? socket.receiveLatency : socket.sendLatency
        mss = socket.mss
        headerByteCount = admission.address.family == .ipv4 ? 44 : 64
    }

    /// The bytes of as many TS packets as fit into one SRT packet.
    var messageByteCount: Int {
        min(SRTSocket.messageByteCount, (mss - headerByteCount) / TSPacket.byteCount * TSPacket.byteCount)
    }

    /// Why the caller cannot be served; `nil` if it can.
    var refusal: String? {
        guard messageByteCount > 0 else {
            return
                "its MSS of \(mss) holds no TS packet; the least is \(headerByteCount + TSPacket.byteCount)"
        }
        guard latency > SRTTerms.latencyLimit else { return nil }
        return
            "it asks for a latency of \(latency.count / 1_000_000) ms; "
            + "the limit is \(SRTTerms.latencyLimit.count / 1_000_000) ms"
    }
}
