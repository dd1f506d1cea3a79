import FreshetTrust
import Testing

/// The bytes that `text` spells in hexadecimal digits.
func bytes(hex text: String) -> [UInt8] {
    let digits = text.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
}

struct SodiumTests {
    @Test("Ed25519 gives test 2 of RFC 8032, and refuses anything altered or cut")
    func signatures() throws {
        let sodium = try Sodium()
        let pair = KeyPair(
            seed: bytes(hex: "4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb"), sodium)
        #expect(
            pair.publicKey == bytes(hex: "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c"))
        let signature = pair.sign([0x72])
        #expect(signature.starts(with: bytes(hex: "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8f")))
        #expect(sodium.verify(signature, of: [0x72], by: pair.publicKey))
        #expect(!sodium.verify(signature, of: [0x73], by: pair.publicKey))
        #expect(!sodium.verify(signature.dropLast(), of: [0x72], by: pair.publicKey))
        #expect(!sodium.verify(signature, of: [0x72], by: []))
    }

    @Test("BLAKE2b gives the digest of RFC 7693, and another with a key")
    func digests() throws {
        let sodium = try Sodium()
        let digest = sodium.hash(Array("abc".utf8), byteCount: 64)
        #expect(digest.starts(with: bytes(hex: "ba80a53f981c4d0d6a2797b69f12f6e9")))
        #expect(!sodium.areEqual(digest, sodium.hash(Array("abc".utf8), key: digest, byteCount: 64)))
    }

    @Test("Base64url makes a round trip, and text of another length or alphabet is refused")
    func text() throws {
        let sodium = try Sodium()
        #expect(sodium.encode([0xFB, 0xFF]) == "-_8")
        #expect(sodium.decode("-_8", byteCount: 2) == [0xFB, 0xFF])
        for text in ["", "-_", "-_8A", "+/8", "-_8="] { #expect(sodium.decode(text, byteCount: 2) == nil) }
    }
}
