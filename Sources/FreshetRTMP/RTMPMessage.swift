/// Why a connection cannot go on.
package struct RTMPError: Error, Equatable {
    /// A clause about the peer, such as "it does not speak RTMP". It has none of the peer's text.
    package let message: String

    init(_ message: String) { self.message = message }
}

/// One message of RTMP 1.0 (§6.1).
struct RTMPMessage: Equatable {
    /// The message types of §5.4, §6.2 and §7.1. Those of media and data are also the tag types of FLV.
    enum Kind: UInt8 {
        case setChunkSize = 1
        case abort = 2
        case acknowledgement = 3
        case userControl = 4
        case windowSize = 5
        case peerBandwidth = 6
        case audio = 8
        case video = 9
        case amf3Data = 15
        case amf3Command = 17
        case data = 18
        case command = 20
        case aggregate = 22
    }

    /// `nil` for a type that a server for publishers has no use for.
    var kind: Kind?
    /// In milliseconds.
    var timestamp: UInt32 = 0
    var streamID: UInt32 = 0
    var payload: ArraySlice<UInt8> = []

    /// The number that the payload of a control message begins with.
    func number() throws(RTMPError) -> UInt32 {
        var rest = payload
        guard let number = rest.takeNumber(byteCount: 4) else {
            throw RTMPError("it sent a control message that is cut short")
        }
        return number
    }

    /// The AMF values of a command or data message. The AMF3 envelope has one byte in front.
    var amf: ArraySlice<UInt8> {
        (kind == .amf3Command || kind == .amf3Data) && payload.first == 0 ? payload.dropFirst() : payload
    }

    /// The messages in an aggregate message (§7.1.6), whose timestamps count from its own.
    func parts() throws(RTMPError) -> [RTMPMessage] {
        var (rest, parts) = (payload, [RTMPMessage]())
        var offset: UInt32?
        while let type = rest.popFirst() {
            guard let length = rest.takeNumber(byteCount: 3), let low = rest.takeNumber(byteCount: 3),
                let high = rest.takeNumber(byteCount: 1), rest.take(3) != nil,
                let body = rest.take(Int(length))
            else { throw RTMPError("it sent an aggregate message that is cut short") }
            rest = rest.dropFirst(4)
            let time = high << 24 | low
            let shift = offset ?? timestamp &- time
            offset = shift
            parts.append(
                RTMPMessage(
                    kind: Kind(rawValue: type), timestamp: time &+ shift, streamID: streamID, payload: body))
        }
        return parts
    }

    /// Appends it as chunks (§5.3.1) of the chunk stream `id`, which is from 2 to 63.
    func write(chunkStream id: UInt8, chunkSize: Int, into bytes: inout [UInt8]) {
        let isExtended = timestamp >= ChunkReader.extendedMark
        bytes.append(id)
        bytes.append(min(timestamp, ChunkReader.extendedMark), byteCount: 3)
        bytes.append(payload.count, byteCount: 3)
        bytes.append(kind?.rawValue ?? 0)
        bytes.append(streamID.byteSwapped, byteCount: 4)
        var rest = payload
        while true {
            if isExtended { bytes.append(timestamp, byteCount: 4) }
            bytes += rest.prefix(chunkSize)
            rest = rest.dropFirst(chunkSize)
            if rest.isEmpty { return }
            bytes.append(0xC0 | id)
        }
    }
}
