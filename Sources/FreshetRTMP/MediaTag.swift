/// What the first bytes of an audio or video message say (FLV 10.1, E.4.2 and E.4.3; Enhanced RTMP v2).
struct MediaTag {
    enum Role {
        case sequenceHeader
        /// A frame that cannot be decoded without the sequence header.
        case dependentFrame
        case other
    }

    private static let avc1: UInt32 = 0x6176_6331
    private static let hvc1: UInt32 = 0x6876_6331
    private static let av01: UInt32 = 0x6176_3031
    private static let vp09: UInt32 = 0x7670_3039

    let isAudio: Bool
    private let payload: ArraySlice<UInt8>

    init(_ message: RTMPMessage) {
        isAudio = message.kind == .audio
        payload = message.payload
    }

    /// What the message has beyond FLV 10.1.
    var extendedCodec: (name: String, level: FLVLevel)? {
        if isAudio { return isEnhanced ? ("Enhanced RTMP audio", .enhanced) : nil }
        guard isEnhanced else { return byte(0) & 15 == 12 ? ("HEVC as codec 12", .enhanced) : nil }
        switch byte(0) & 15 < 6 ? word(1) : 0 {
        case MediaTag.hvc1: return ("HEVC", .enhancedVideo)
        case MediaTag.av01: return ("AV1", .enhancedVideo)
        case MediaTag.vp09: return ("VP9", .enhancedVideo)
        // A command frame has no codec.
        default: return byte(0) >> 4 == 0xD && !isExtraTrack ? nil : ("Enhanced RTMP v2 video", .enhanced)
        }
    }

    /// True for a multitrack message that does not begin with track 0.
    var isExtraTrack: Bool { isEnhanced && byte(0) & 15 == (isAudio ? 5 : 6) && byte(6) != 0 }

    var role: Role {
        if isEnhanced {
            let packetType = byte(0) & 15
            if packetType == 0 { return .sequenceHeader }
            let needsHeader = word(1) == MediaTag.hvc1 || word(1) == MediaTag.avc1
            return needsHeader && (packetType == 1 || packetType == 3) ? .dependentFrame : .other
        }
        let isAAC = byte(0) >> 4 == 10
        let isAVCOrHEVC = (byte(0) & 15 == 7 || byte(0) & 15 == 12) && byte(0) >> 4 != 5
        guard isAudio ? isAAC : isAVCOrHEVC else { return .other }
        let start = isAudio ? 2 : 5
        if byte(1) == 0 { return payload.count > start ? .sequenceHeader : .other }
        // Frames in the ADTS or Annex B format bring their own configuration.
        let isSelfContained = isAudio ? word(start) >> 20 == 0xFFF : word(start) == 1
        return byte(1) == 1 && !isSelfContained ? .dependentFrame : .other
    }

    private var isEnhanced: Bool { isAudio ? byte(0) >> 4 == 9 : byte(0) >= 0x80 }

    /// 0 beyond the end.
    private func byte(_ offset: Int) -> UInt8 { payload.dropFirst(offset).first ?? 0 }

    private func word(_ offset: Int) -> UInt32 { (0..<4).reduce(0) { $0 << 8 | UInt32(byte(offset + $1)) } }
}
