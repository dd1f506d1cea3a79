import FreshetWire

/// What a test waited for did not happen.
package struct NotInTime: Error {
    package init() {}
}

/// An RTP packet of one TS packet that tells its sequence number.
package func rtp(_ sequence: Int, ssrc: UInt32 = 2, payloadType: UInt8 = 33) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: 12) + transportPacket(sequence)
    do {
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        RTPHeader.write(
            payloadType: payloadType, sequenceNumber: UInt16(truncatingIfNeeded: sequence),
            timestamp: UInt32(truncatingIfNeeded: sequence), ssrc: ssrc, into: &raw)
    }
    return bytes
}

/// A TS packet that no other number's equals; nothing else in it looks like where one begins.
package func transportPacket(_ number: Int) -> [UInt8] {
    let payload = (0..<184).map { (index: Int) -> UInt8 in
        index < 8 ? UInt8(truncatingIfNeeded: number >> (8 * (7 - index))) : UInt8(0x80 | index)
    }
    return [0x47, 0x1F, 0xFF, 0x10] + payload
}
