internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Looks at a direct source's datagrams before the receiver reads them, for a format that only FFmpeg reads.
struct FormatProbe {
    /// What a datagram shows.
    enum Verdict: Equatable {
        /// No datagram waits.
        case silent
        /// It may be a stray packet.
        case undecided
        case transportStream
        /// Another format, by its name in a message.
        case other(String)
    }

    /// RTCP on the media port looks like RTP with these payload types (RFC 5761 §4).
    private static let rtcpTypes: ClosedRange<UInt8> = 64...95

    let url: StreamURL
    private var buffer = [UInt8](repeating: 0, count: 65_536)
    /// The sender of the last RTP packet with another payload. Noise does not repeat an SSRC.
    private var lastSSRC: UInt32?

    init(_ url: StreamURL) { self.url = url }

    /// True when FFmpeg may read the URL although its address cannot be bound. It calls a RIST peer there, and for the
    /// other schemes it listens on all addresses.
    var mayNamePeer: Bool {
        if url.address.isMulticast || url.address.isAny { return false }
        return url.scheme == .rist || (try? Route(to: url.address))?.isLocal != true
    }

    /// Judges the next datagram of `socket`, and leaves it there.
    mutating func look(at socket: borrowing UDPSocket) -> Verdict {
        guard let count = socket.peek(into: &buffer) else { return .silent }
        let datagram = buffer
        return judge(datagram.span.bytes.extracting(first: count))
    }

    /// Judges a datagram, or several of one size that the kernel has joined.
    mutating func judge(_ bytes: RawSpan) -> Verdict {
        if url.scheme == .rist, FormatMismatchNotice.isMainProfile(bytes) {
            return .other("RIST Main Profile")
        }
        let header = RTPHeader(parsing: bytes)
        if let header, header.hasTransportStreamType {
            let payload = bytes.extracting(droppingFirst: header.headerByteCount)
            let isSynced = !payload.isEmpty && payload.uint8(at: 0) == TSPacket.syncByte
            // An encrypted payload shows nothing.
            if isSynced || header.payloadType == RTPHeader.transportStreamPayloadType
                || TSStride(ofWhole: payload) != nil || SignatureExtension(parsing: bytes) != nil
            {
                return .transportStream
            }
        }
        if bytes.isEmpty { return .undecided }
        if TSStride(ofRaw: bytes) != nil { return .transportStream }
        // A container may have its header in the first datagram alone. If that was a stray, MPEG-TS after it is still read.
        if url.scheme == .udp { return .other("not MPEG-TS") }
        guard let header, url.scheme == .rtp, !FormatProbe.rtcpTypes.contains(header.payloadType),
            exchange(&lastSSRC, with: header.ssrc) == header.ssrc
        else { return .undecided }
        return .other("RTP of payload type \(header.payloadType)")
    }
}
