import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct AdmissionTokenIssuerTests {
    @Test func `a key period lasts a minute, and begins once`() {
        var issuer = AdmissionTokenIssuer(key: SipKey(low: 1, high: 2), firstKeyPeriod: .max)
        issuer.start = ModelBench.at(5_000)
        let begun = [64_999, 65_000, 65_001].map { issuer.beginsKeyPeriod(at: ModelBench.at($0)) }
        #expect(begun == [false, true, false])
        #expect(
            issuer.keyPeriod(at: ModelBench.at(65_000)) == 0
                && issuer.nextKeyPeriod(after: ModelBench.at(65_000)) == ModelBench.at(125_000))
    }
}
