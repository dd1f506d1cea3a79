internal import FreshetCore
internal import FreshetWire

/// Says once what comes in place of a stream that could be received: mostly it is the right stream under the wrong scheme.
package struct FormatMismatchNotice {
    /// How other programs are told to speak RIST as Freshet does.
    package static let simpleProfile = "-p 0 for librist's tools, -rist_profile simple for FFmpeg"

    /// So many packets that do not fit are no accident.
    private static let limit = 8
    /// The protocols that GRE carries in RIST's main profile (VSF TR-06-2): keep-alives, RTP and RTCP, who may take
    /// part, and all of it in the newer form.
    private static let mainProfileProtocols: [UInt16] = [0x88B5, 0x88B6, 0x888E, 0xCCE0]

    private var count = 0
    /// One of them was transport stream without RTP: not each shows it where packets cross their borders.
    private var isRaw = false

    /// `packet` fits no stream, and there is none yet: what its sender sends; `nil` when it was said or may be a
    /// stray.
    mutating func explain(_ packet: borrowing Packet, wantsRTP: Bool) -> String? {
        let bytes = packet.bytes
        // RTCP on the media's port is nobody's mistake (RFC 5761 §4).
        if count >= FormatMismatchNotice.limit
            || bytes.byteCount > 1 && (192...223).contains(bytes.uint8(at: 1))
        {
            return nil
        }
        count += 1
        isRaw = isRaw || FormatMismatchNotice.isTransportStream(bytes, from: 0) || TSRealigner.isCut(bytes)
        if count < FormatMismatchNotice.limit { return nil }
        return name(bytes, wantsRTP: wantsRTP)
    }

    private func name(_ bytes: RawSpan, wantsRTP: Bool) -> String {
        if isRaw && wantsRTP { return "a transport stream without RTP: take udp:// instead of rtp://" }
        if FormatMismatchNotice.isMainProfile(bytes) {
            return "RIST's main profile: it must speak the simple one (\(FormatMismatchNotice.simpleProfile))"
        }
        guard let header = RTPHeader(parsing: bytes) else {
            return "something that is no MPEG transport stream"
        }
        if wantsRTP, header.hasTransportStreamType,
            FormatMismatchNotice.isTransportStream(bytes, from: header.headerByteCount)
        {
            return "RTP packets whose sequence numbers form no stream"
        }
        if !wantsRTP, FormatMismatchNotice.isTransportStream(bytes, from: header.headerByteCount) {
            return "RTP: take rtp:// instead of udp://"
        }
        return "RTP of payload type \(header.payloadType) that holds no MPEG transport stream"
    }

    private static func isTransportStream(_ bytes: RawSpan, from start: Int) -> Bool {
        TSStride(ofWhole: bytes.extracting(droppingFirst: start)) != nil
    }

    /// True for a GRE header as the main profile has it: version 0, no checksum, one of its protocols.
    package static func isMainProfile(_ bytes: RawSpan) -> Bool {
        guard bytes.byteCount > 4 else { return false }
        let header = bytes.uint32(at: 0)
        return header & 0xCF07_0000 == 0
            && mainProfileProtocols.contains(UInt16(truncatingIfNeeded: header))
    }
}
