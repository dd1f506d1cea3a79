import FreshetCore
import FreshetNet
import TestSupport
import Testing

@Suite struct TLSIdentityTests {
    @Test func `each unusable file is named in one sentence`() async throws {
        let scratch = try Scratch()
        let own = try await TestCertificate("own", in: scratch)
        let other = try await TestCertificate("other", isRSA: true, in: scratch)
        let (none, locked) = (scratch.file("none"), scratch.file("locked"))
        try await run(
            "openssl", ["pkey", "-in", own.key, "-aes128", "-passout", "pass:abcd", "-out", locked])
        let mistakes = [
            (none, own.key, "cannot read the TLS certificate \(none): No such file"),
            (own.chain, scratch.path, "cannot read the TLS key \(scratch.path): it is not a regular file"),
            (own.key, own.key, "the TLS certificate \(own.key) is not a certificate chain"),
            (own.chain, own.chain, "the TLS key \(own.chain) is not a private key"),
            (own.chain, locked, "without a passphrase"), (own.chain, other.key, "does not match"),
            (own.chain, scratch.file("own-root.key"), "does not match"),
        ]
        for (certificate, key, words) in mistakes {
            let error = #expect(throws: StageError.self) {
                try TLSIdentity(certificatePath: certificate, keyPath: key)
            }
            #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
        }
        withExtendedLifetime(scratch) {}
    }
}
