import FreshetCore
import FreshetTrust
import FreshetWire
import Testing

struct PacketSignerTests {
    /// The vectors of docs/internals/wire-protocol.md, which were made with Python's BLAKE2b and OpenSSL's Ed25519.
    private static let vectors = [
        """
        9021ffff0102030410203040 46520017400100000000000170000000 38126f965d3ccb7c5153de5acc6020ec
        af38a22ac2259e2a6383bbca99bcde059610d9112974ad0f38fcae54f02b24d7
        e44e4a30a765b30be7d86b7e572968b1ea861f6bef234655eebb6b7d71dc1402 6f6e6521
        """,
        """
        902100000102030410203040 46520017400100000000000270000000 00000000000000000000000000000000
        d6d3af2549c6cd86159724b58440eb5369ccaf8c392bda2039fd10c34935c6ec
        55fc663cd6e862dd0c4a1c38fcb33b2a1a7afc96df148d76be0475910c854906 74776f21
        """,
        """
        9062ffff0102030410203040 46520017500100000000000170000000 00000000000000000000000000000000
        880368b5dce80986d269d5608cdcaf90bae08bb78dbbcbee8530159bbab768c8
        905358b7c0d43bbc19de30351649e1eb24015e3726764351e9636697373f7303 dff1c1c3a8fc445b993c15558e398fa862cc90b2
        """,
    ].map(bytes(hex:))

    private let sodium: Sodium
    private let pair: KeyPair
    private let secret: StreamSecret
    private let pool = PacketPool(slotCount: 64)

    init() throws {
        sodium = try Sodium()
        pair = KeyPair(
            seed: bytes(hex: "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"), sodium)
        secret = StreamSecret(Array(0..<32), sodium)
    }

    /// `payloads` signed in one run, as packets 0x1FFFF and on, each behind the plain `header`.
    private func sign(
        _ payloads: [[UInt8]], secret: StreamSecret? = nil, stride: Int = 1,
        header: String = "8021 0000 01020304 10203040"
    ) -> [[UInt8]] {
        var signer = PacketSigner(pair, secret: secret, stride: stride)
        var run = PacketBatch(capacity: PacketSigner.runLimit)
        for (index, payload) in payloads.enumerated() {
            guard var packet = pool.allocate() else { break }
            let whole = bytes(hex: header) + payload
            packet.append(whole.span.bytes)
            packet.info.extendedSequence = 0x1FFFF + Int64(index)
            run.append(packet)
        }
        signer.sign(&run, clock: 0x7000_0000)
        var signed: [[UInt8]] = []
        while let packet = run.popFirst() { signed.append(Array(packet.unsafeBytes)) }
        return signed
    }

    private func decrypt(_ whole: [UInt8], with secret: StreamSecret) -> [UInt8]? {
        guard var packet = pool.allocate() else { return nil }
        packet.append(whole.span.bytes)
        guard secret.decrypt(&packet) else { return nil }
        return Array(packet.unsafeBytes.dropFirst(108))
    }

    private func parse(_ whole: [UInt8]) -> SignatureExtension? {
        SignatureExtension(parsing: whole.span.bytes)
    }

    @Test("Signing and encrypting give the published vectors, which verify and decrypt")
    func publishedVectors() throws {
        let (one, two) = (Array("one!".utf8), Array("two!".utf8))
        #expect(sign([one, two]) + sign([one], secret: secret) == PacketSignerTests.vectors)
        let key = try SignerKey("11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo")
        #expect(
            PacketSignerTests.vectors.map { key.verify($0.span.bytes)?.sequence } == [
                0x1FFFF, 0x20000, 0x1FFFF,
            ])
        #expect(decrypt(PacketSignerTests.vectors[2], with: secret) == one)
    }

    @Test("A packet that is cut, or of another version, has no extension; a key that is no point is refused")
    func malformed() {
        var packet = PacketSignerTests.vectors[0]
        for count in 0...108 { #expect(parse(Array(packet.prefix(count))) == nil) }
        packet[16] = 0x80
        #expect(parse(packet) == nil)
        #expect(throws: StageError.self) { try SignerKey(sodium.encode(Array(repeating: 0, count: 32))) }
    }

    @Test("Decryption ignores the retransmission bit, and fails with another secret or an altered packet")
    func decryption() {
        var packet = PacketSignerTests.vectors[2]
        packet[11] |= 1
        #expect(decrypt(packet, with: secret) == Array("one!".utf8))
        #expect(decrypt(packet, with: StreamSecret(Array(1...32), sodium)) == nil)
        #expect(decrypt(Array(packet.prefix(120)), with: secret) == nil)
        for offset in Array(0..<28) + Array(108..<packet.count) {
            var altered = packet
            altered[offset] ^= 2
            #expect(decrypt(altered, with: secret) == nil, "byte \(offset)")
        }
    }

    @Test("Each packet links to the next of its stripe, and the last ones of a run to none")
    func links() {
        let key = SignerKey(pair, sodium)
        let run = sign((0..<8).map { [$0] }, stride: 3)
        let wanted =
            run.dropFirst(3).map { key.digest(of: $0.span.bytes).link } + [
                HashLink(), HashLink(), HashLink(),
            ]
        #expect(run.compactMap { parse($0)?.link } == wanted)
    }

    @Test("CSRCs and another header extension are replaced, and the payload is kept")
    func foreignHeader() {
        let header = "9121 0000 01020304 10203040 aaaaaaaa bede0001 bbbbbbbb"
        #expect(sign([Array("two!".utf8)], header: header) == sign([Array("two!".utf8)]))
    }

    @Test("The flags tell tables, pictures and keyframes of an encrypted payload")
    func flags() {
        func packet(_ head: String) -> [UInt8] {
            Array((bytes(hex: head) + Array(repeating: 0xFF, count: 188)).prefix(188))
        }
        let (table, picture) = (packet("47400010 00"), packet("47410010 000001e0"))
        let (keyframe, sound) = (packet("47410030 0140 000001e0"), packet("47410130 0140 000001c0"))
        let run = sign([sound, table + keyframe, picture, sound, keyframe + table], secret: secret)
        let wanted: [SignatureExtension.Flags] = [
            .beginsKeyframe, [.hasTable, .beginsKeyframe, .beginsPicture], .beginsPicture, [],
            [.beginsKeyframe, .beginsPicture],
        ]
        #expect(run.compactMap { parse($0)?.flags.subtracting(.isEncrypted) } == wanted)
    }
}
