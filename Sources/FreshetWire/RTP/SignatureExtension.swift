/// The RTP header extension (RFC 3550 §5.3.1) of a signed packet. docs/internals/wire-protocol.md has its layout.
///
/// Parsing checks the form only. Nothing here can be believed before the signature or a hash link has been checked.
package struct SignatureExtension: Equatable, Sendable {
    /// What relays need to know about a payload that they may be unable to read.
    package struct Flags: OptionSet, Sendable {
        /// The low six bits of the byte that begins with the version.
        package let rawValue: UInt8
        /// The flags whose bits are set in `rawValue`.
        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// The payload is encrypted.
        package static var isEncrypted: Flags { Flags(rawValue: 0x10) }
        /// The payload has a PAT, ahead of any keyframe in it.
        package static var hasTable: Flags { Flags(rawValue: 0x08) }
        /// A keyframe begins; in a stream without video, any random access point.
        package static var beginsKeyframe: Flags { Flags(rawValue: 0x04) }
        /// A video frame begins.
        package static var beginsPicture: Flags { Flags(rawValue: 0x02) }
        /// The stream is over. The payload is one null TS packet, which is no part of the stream.
        package static var isEnd: Flags { Flags(rawValue: 0x01) }
    }

    /// Bytes of the RTP header with this extension: where the payload begins.
    package static var headerByteCount: Int { 108 }
    /// Where the hash link begins. The bytes before it are the associated data of the encryption.
    package static var linkOffset: Int { 28 }
    /// Where the signature begins. It ends with the header.
    package static var signatureOffset: Int { 44 }
    /// The payload type of an encrypted stream.
    package static var encryptedPayloadType: UInt8 { 98 }
    /// How many end packets a source sends, so that one arrives without retransmission too.
    package static var endPacketCount: Int64 { 3 }

    /// The profile "FR", and the length in words.
    private static var head: UInt32 { 0x4652_0017 }
    private static var version: UInt8 { 1 }

    /// The source's SSRC, from the fixed header.
    package var ssrc: UInt32
    /// The 64-bit sequence number, whose low 16 bits are in the fixed header.
    package var sequence: Int64
    /// When the packet was signed, in Unix seconds. It never falls within a stream.
    package var clock: UInt32
    /// The flags.
    package var flags: Flags
    /// ``link`` is that of the packet this many numbers later.
    package var stride: UInt8
    /// Zero where no packet is linked.
    package var link = HashLink()

    /// An extension without a link.
    package init(ssrc: UInt32, sequence: Int64, clock: UInt32, flags: Flags = [], stride: UInt8 = 1) {
        (self.ssrc, self.sequence, self.clock) = (RTPHeader.originalSSRC(ssrc), sequence, clock)
        (self.flags, self.stride) = (flags, stride)
    }

    /// The extension of the RTP packet `bytes`; `nil` unless it has this one, a payload, and neither CSRCs nor padding.
    package init?(parsing bytes: RawSpan) {
        guard bytes.byteCount > SignatureExtension.headerByteCount, bytes.uint8(at: 0) == 0x90,
            bytes.uint32(at: 12) == SignatureExtension.head,
            bytes.uint8(at: 16) >> 6 == SignatureExtension.version
        else { return nil }
        self.init(
            ssrc: bytes.uint32(at: 8),
            sequence: Int64(bitPattern: bytes.uint64(at: 16) << 16 | UInt64(bytes.uint16(at: 2))),
            clock: bytes.uint32(at: 24), flags: Flags(rawValue: bytes.uint8(at: 16) & 0x3F),
            stride: bytes.uint8(at: 17))
        link = HashLink(high: bytes.uint64(at: 28), low: bytes.uint64(at: 36))
    }

    /// Writes the whole header up to the signature. Traps when `bytes` is shorter.
    package func write(payloadType: UInt8, marker: Bool, timestamp: UInt32, into bytes: inout MutableRawSpan)
    {
        RTPHeader.write(
            payloadType: payloadType, marker: marker, sequenceNumber: UInt16(truncatingIfNeeded: sequence),
            timestamp: timestamp, ssrc: ssrc, into: &bytes)
        bytes.write(0x90 as UInt8, at: 0)
        bytes.write(SignatureExtension.head, at: 12)
        bytes.write(UInt64(bitPattern: sequence) >> 16, at: 16)
        bytes.write(SignatureExtension.version << 6 | flags.rawValue & 0x3F, at: 16)
        bytes.write(stride, at: 17)
        bytes.write(clock, at: 24)
        bytes.write(link.high, at: 28)
        bytes.write(link.low, at: 36)
    }
}
