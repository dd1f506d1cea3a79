internal import CSodium
internal import FreshetWire

/// What signer and verifier both compute of a packet. Slicing traps on one that is shorter than a signed header.
enum PacketHashes {
    /// Keeps a packet's signature from being valid for anything else.
    private static let context: StaticString = "freshet.sign.v1"

    /// BLAKE2b-256 of `packet` without its signature, and with the retransmission bit clear.
    static func digest(of packet: UnsafeRawBufferPointer) -> PacketDigest {
        let payload = UnsafeRawBufferPointer(rebasing: packet[SignatureExtension.headerByteCount...])
        var digest = PacketDigest()
        withUnsafeTemporaryAllocation(byteCount: SignatureExtension.signatureOffset, alignment: 8) { header in
            header.copyMemory(from: UnsafeRawBufferPointer(rebasing: packet[..<header.count]))
            header[11] &= 0xFE
            csodium_hash(
                &digest.words, 32, header.baseAddress, header.count, payload.baseAddress, payload.count, nil,
                0)
        }
        return digest
    }

    /// BLAKE2b-128 of `digest` and the signature in `packet`.
    static func link(of packet: UnsafeRawBufferPointer, _ digest: PacketDigest) -> HashLink {
        var (words, link) = (digest.words, (UInt64(0), UInt64(0)))
        csodium_hash(&link, 16, &words, 32, signature(in: packet), KeyPair.signatureByteCount, nil, 0)
        return HashLink(high: UInt64(bigEndian: link.0), low: UInt64(bigEndian: link.1))
    }

    /// Where the signature of `packet` lies.
    static func signature(in packet: UnsafeRawBufferPointer) -> UnsafeRawPointer? {
        let range = SignatureExtension.signatureOffset..<SignatureExtension.headerByteCount
        return UnsafeRawBufferPointer(rebasing: packet[range]).baseAddress
    }

    /// Gives `body` the bytes that are signed.
    static func withMessage<Result>(_ digest: PacketDigest, _ body: (UnsafeRawBufferPointer) -> Result)
        -> Result
    {
        let count = context.utf8CodeUnitCount
        return withUnsafeTemporaryAllocation(byteCount: count + 32, alignment: 1) { message in
            message.copyMemory(from: UnsafeRawBufferPointer(start: context.utf8Start, count: count))
            message.storeBytes(of: digest.words, toByteOffset: count, as: type(of: digest.words))
            return body(UnsafeRawBufferPointer(message))
        }
    }
}
