/// "Retransmit on the control port": an RTCP APP packet named "FRS2", subtype 16, in front of a group member's NACK or
/// digest.
///
/// It says that the requester reads ``GroupRetransmission``. A request without it is served on the media port.
package struct ControlPortMark: Equatable, Sendable {
    /// The requester.
    package var senderSSRC: UInt32
    /// The source is to send a ``NackConfirmation``.
    package var wantsConfirmation = false
    /// The retransmissions are to come as ``RetransmissionHalf``s.
    package var wantsHalves = false

    /// A mark by `senderSSRC`.
    package init(senderSSRC: UInt32) { self.senderSSRC = senderSSRC }

    /// The APP subtype.
    package static var subtype: Int { 16 }
    /// Bytes of a whole mark.
    package static var byteCount: Int { 16 }

    /// The mark in `packet`; `nil` if it is something else, too short, or of an unknown version.
    package init?(_ packet: borrowing RTCPPacket) {
        guard packet.isOfSecondSeries(ControlPortMark.subtype, byteCount: ControlPortMark.byteCount) else {
            return nil
        }
        senderSSRC = packet.bytes.uint32(at: 4)
        wantsConfirmation = packet.bytes.uint8(at: 13) & 1 != 0
        wantsHalves = packet.bytes.uint8(at: 13) & 2 != 0
    }
}

extension CompoundWriter {
    /// Writes a mark.
    @_lifetime(self: copy self)
    package mutating func write(_ mark: ControlPortMark) {
        let total = ControlPortMark.byteCount
        let flags: UInt8 = (mark.wantsConfirmation ? 1 : 0) | (mark.wantsHalves ? 2 : 0)
        guard
            beginSecondSeries(ControlPortMark.subtype, ssrc: mark.senderSSRC, flags: flags, byteCount: total)
        else {
            return
        }
        writer.write(0 as UInt16)
    }
}
