import FreshetCore
import FreshetWire

/// Chat messages and SAP announcements: what is read is within its limits, and survives being written.
func fuzzChatAndAnnouncements(_ bytes: RawSpan) {
    if let message = GossipMessage(parsing: bytes) {
        let again = message.bytes
        precondition(again.count <= GossipMessage.byteCountLimit)
        precondition(GossipMessage(parsing: again.span.bytes) == message)
    }
    if let packet = SAPPacket(parsing: bytes) {
        precondition(packet.origin.count == 4 || packet.origin.count == 16)
        precondition(packet.payload.count < bytes.byteCount)
        if let url = SessionDescription(announced: packet.payload)?.freshetURL {
            precondition(!url.utf8.contains(10) && !url.utf8.contains(13))
        }
    }
}
