import FreshetCore
import FreshetWire

extension Packet {
    /// Puts the RTP header that ``Packet/info`` describes in front of the payload.
    @inline(__always)
    mutating func prependRTPHeader() {
        let marker = info.flags.contains(.hasMarker)
        let number = UInt16(truncatingIfNeeded: info.extendedSequence)
        let timestamp = info.rtpTimestamp
        let ssrc = info.ssrc
        prepend(byteCount: RTPHeader.fixedByteCount) { bytes in
            RTPHeader.write(
                marker: marker, sequenceNumber: number, timestamp: timestamp, ssrc: ssrc, into: &bytes)
        }
    }
}
