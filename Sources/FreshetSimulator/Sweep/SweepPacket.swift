import FreshetOverlay
import FreshetCore
import FreshetCoordinator
import FreshetWire

/// A packet of the fault sweep: RTP around two TS packets, which name the run and the number that it was sent under.
enum SweepPacket {
    private static let payloadByteCount = 2 * TSPacket.byteCount
    /// Bytes of a signed packet.
    static let byteCountLimit = SignatureExtension.headerByteCount + payloadByteCount

    static func byteCount(signed: Bool) -> Int {
        signed ? byteCountLimit : RTPHeader.fixedByteCount + payloadByteCount
    }

    /// Fills the empty `packet` with packet `number` of the source's run `run`.
    static func write(
        _ number: Int64, run: Int, ssrc: UInt32, at time: Instant, signed: Bool, isEnd: Bool,
        keyframeInterval: Int64 = 100,
        into packet: inout Packet
    ) {
        let start = signed ? SignatureExtension.headerByteCount : RTPHeader.fixedByteCount
        let timestamp = UInt32(truncatingIfNeeded: time.nanoseconds / 100_000 * 9)
        let isKeyframe = number % keyframeInterval == 0
        packet.append(byteCount: start + payloadByteCount) { bytes in
            for offset in stride(from: 0, to: bytes.byteCount, by: 4) { bytes.write(0 as UInt32, at: offset) }
            bytes.write(isKeyframe ? 0x4741_0030 : 0x4701_0010 as UInt32, at: start)
            bytes.write(0x0140_0000_01E0_0000 as UInt64, at: start + 4)
            bytes.write(UInt64(run), at: start + 32)
            bytes.write(UInt64(number), at: start + 40)
            bytes.write(0x471F_FF10 as UInt32, at: start + TSPacket.byteCount)
            guard signed else {
                return RTPHeader.write(
                    sequenceNumber: UInt16(truncatingIfNeeded: number), timestamp: timestamp, ssrc: ssrc,
                    into: &bytes)
            }
            let flags: SignatureExtension.Flags =
                isEnd ? .isEnd : isKeyframe ? [.beginsKeyframe, .beginsPicture] : []
            SignatureExtension(
                ssrc: ssrc, sequence: number, clock: UInt32(time.nanoseconds / 1_000_000_000), flags: flags
            )
            .write(
                payloadType: RTPHeader.transportStreamPayloadType, marker: false, timestamp: timestamp,
                into: &bytes)
        }
        if signed {
            let tag = SweepVerifier().digest(of: packet.bytes).words.0
            packet.modify { $0.write(tag, at: SignatureExtension.signatureOffset) }
        }
        (packet.info.extendedSequence, packet.info.ssrc, packet.info.rtpTimestamp) = (number, ssrc, timestamp)
        (packet.info.headerByteCount, packet.info.flags) = (UInt16(start), .hasSequence)
    }

    /// The run and the number in the RTP packet `bytes`.
    static func identity(of bytes: RawSpan) -> (run: Int, number: Int64)? {
        guard bytes.byteCount > payloadByteCount else { return nil }
        let start = bytes.byteCount - payloadByteCount
        return (
            Int(truncatingIfNeeded: bytes.uint64(at: start + 32)),
            Int64(bitPattern: bytes.uint64(at: start + 40))
        )
    }
}

/// Stands in for Ed25519, which would take most of a run's time: the signature is a keyed hash of the header.
struct SweepVerifier: SignatureVerifier {
    var unixSeconds: Int64 { 0 }

    func digest(of packet: RawSpan) -> PacketDigest {
        var hash = SipHash(key: SipKey(low: 1, high: 2))
        // A retransmission differs in the lowest bit of the SSRC.
        for word in [
            packet.uint64(at: 0), packet.uint64(at: 8) & ~(1 << 32), packet.uint64(at: 16),
            packet.uint64(at: 20),
        ] {
            hash.combine(word)
        }
        var digest = PacketDigest()
        digest.words.0 = hash.tag()
        digest.link = HashLink(high: 1, low: digest.words.0)
        return digest
    }

    func isSigned(_ packet: RawSpan, digest: PacketDigest) -> Bool {
        packet.uint64(at: SignatureExtension.signatureOffset) == digest.words.0
    }
}

/// Stands in for a coordinator's keys: a viewer's token is the nanosecond at which it expires.
struct SweepTokens: TokenReader {
    static let source = "source"
    unowned let network: SimulatedTCP

    func read(_ text: String, stream: String) -> TokenReading {
        Int64(text).map { .authentic(.viewer, hasExpired: network.now.nanoseconds >= $0) } ?? .otherForm
    }

    func sourceToken(of stream: String) -> String? { SweepTokens.source }
}
