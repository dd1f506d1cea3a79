internal import CSodium
package import FreshetCore
internal import FreshetWire

/// The key that a source and its audience share. It encrypts payloads with XChaCha20-Poly1305.
package struct StreamSecret: Sendable {
    /// Bytes that encryption adds to a payload.
    package static let tagByteCount = 16

    private let key: [UInt8]

    /// The secret `key`, which has 32 bytes.
    package init(_ key: [UInt8], _ sodium: Sodium) {
        precondition(key.count == 32)
        self.key = key
    }

    /// Encrypts in place the payload of `packet`, which has its header and ends with space for the tag.
    func encrypt(_ packet: UnsafeMutableRawBufferPointer) {
        withParts(of: packet) { payload, nonce in
            csodium_encrypt(
                payload.baseAddress, payload.baseAddress, payload.count - StreamSecret.tagByteCount,
                packet.baseAddress, SignatureExtension.linkOffset, nonce, key)
        }
    }

    /// Decrypts in place the payload of the signed packet `packet`, and removes the tag. False when the secret is another,
    /// or the packet was altered; its payload is then of no use.
    package func decrypt(_ packet: inout Packet) -> Bool {
        guard packet.byteCount > SignatureExtension.headerByteCount + StreamSecret.tagByteCount else {
            return false
        }
        let bytes = UnsafeMutableRawBufferPointer(rebasing: packet.unsafeWritableBytes[..<packet.byteCount])
        bytes[11] &= 0xFE
        let status = withParts(of: bytes) { payload, nonce in
            csodium_decrypt(
                payload.baseAddress, payload.baseAddress, payload.count, bytes.baseAddress,
                SignatureExtension.linkOffset, nonce, key)
        }
        packet.removeLast(StreamSecret.tagByteCount)
        return status == 1
    }

    /// Gives `body` the payload, and the nonce: SSRC, 64-bit sequence number, timestamp, clock and four zero bytes.
    private func withParts<Result>(
        of packet: UnsafeMutableRawBufferPointer,
        _ body: (UnsafeMutableRawBufferPointer, UnsafeRawPointer?) -> Result
    ) -> Result {
        let payload = UnsafeMutableRawBufferPointer(rebasing: packet[SignatureExtension.headerByteCount...])
        return withUnsafeTemporaryAllocation(byteCount: 24, alignment: 8) { nonce in
            let header = RawSpan(_unsafeBytes: UnsafeRawBufferPointer(packet))
            var bytes = MutableRawSpan(_unsafeBytes: nonce)
            bytes.write(header.uint32(at: 8), at: 0)
            bytes.write(header.uint64(at: 16) << 16 | UInt64(header.uint16(at: 2)), at: 4)
            bytes.write(header.uint32(at: 4), at: 12)
            bytes.write(header.uint32(at: 24), at: 16)
            bytes.write(0 as UInt32, at: 20)
            return body(payload, UnsafeRawPointer(nonce.baseAddress))
        }
    }
}
