internal import FreshetWire

/// Reads from a transport stream the flags by which relays find where a decoder can start.
struct PayloadMarks {
    private var hasVideo = false

    /// The flags of the next payload of the stream.
    mutating func flags(of payload: RawSpan) -> SignatureExtension.Flags {
        var flags: SignatureExtension.Flags = []
        for offset in stride(from: 0, through: payload.byteCount - TSPacket.byteCount, by: TSPacket.byteCount)
        {
            guard let packet = TSPacket(parsing: payload, at: offset), packet.flags.contains(.startsUnit)
            else {
                continue
            }
            if packet.pid == TSPacket.programAssociationPID {
                // A table behind the keyframe comes too late for it.
                if !flags.contains(.beginsKeyframe) { flags.insert(.hasTable) }
                continue
            }
            let isVideo =
                packet.payloadByteCount >= 4
                && payload.uint32(at: offset + packet.payloadOffset) & 0xFFFF_FFF0 == 0x0000_01E0
            if isVideo {
                hasVideo = true
                flags.insert(.beginsPicture)
            }
            if packet.flags.contains(.isRandomAccess), isVideo || !hasVideo { flags.insert(.beginsKeyframe) }
        }
        return flags
    }
}
