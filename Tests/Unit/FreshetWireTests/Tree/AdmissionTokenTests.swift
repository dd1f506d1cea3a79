import FreshetCore
import FreshetWire
import Testing

@Suite struct AdmissionTokenTests {
    private let key = SipKey(low: 11, high: 22)

    private var admissionToken: AdmissionToken {
        AdmissionToken(
            epoch: 1, parent: MemberID(2), child: MemberID(3), stripes: StripeSet(rawValue: 4),
            backupStripes: StripeSet(rawValue: 8), keyPeriod: 5, serial: 6, key: key)
    }

    @Test func onlyTheKeyThatMadeAnAdmissionTokenKnowsIt() {
        #expect(admissionToken.isGenuine(key: key))
        #expect(!admissionToken.isGenuine(key: SipKey(low: 11, high: 23)))
        var forged = admissionToken
        forged.child = MemberID(9)
        #expect(!forged.isGenuine(key: key))
        forged = admissionToken
        forged.stripes = StripeSet(rawValue: 12)
        #expect(!forged.isGenuine(key: key))
    }

    @Test func digitsSpellIt() {
        let text = admissionToken.hexadecimal
        #expect(text.utf8.count == 2 * AdmissionToken.byteCount)
        #expect(AdmissionToken(hexadecimal: text) == admissionToken)
        #expect(AdmissionToken(hexadecimal: String(text.dropLast())) == nil)
        #expect(AdmissionToken(hexadecimal: text + "0") == nil)
        #expect(AdmissionToken(hexadecimal: "02" + text.dropFirst(2)) == nil)
    }

    @Test func anAdmissionTokenVouchesForOneHostAtAnyPort() throws {
        let home = try #require(PeerAddress("192.0.2.1:5004"))
        var vouched = AdmissionToken(
            epoch: 1, parent: MemberID(2), child: MemberID(3), stripes: StripeSet(rawValue: 4),
            backupStripes: StripeSet(rawValue: 8), keyPeriod: 5, serial: 6, seenAt: home, key: key)
        #expect(vouched.isGenuine(key: key) && AdmissionToken(hexadecimal: vouched.hexadecimal) == vouched)
        #expect(vouched.vouches(for: home, key: key))
        #expect(vouched.vouches(for: try #require(PeerAddress("192.0.2.1:7")), key: key))
        let elsewhere = try #require(PeerAddress("192.0.2.2:5004"))
        #expect(!vouched.vouches(for: elsewhere, key: key) && !admissionToken.vouches(for: home, key: key))
        // Nobody moves it to another host.
        vouched.vouch = AdmissionToken.vouch(forHostOf: elsewhere, key: key)
        #expect(!vouched.isGenuine(key: key))
        vouched.vouch = 0
        #expect(!vouched.isGenuine(key: key))
    }

    @Test func whereThePortIsKnownAnAdmissionTokenVouchesForItAlone() throws {
        let home = try #require(PeerAddress("192.0.2.1:5004"))
        let vouched = AdmissionToken(
            epoch: 1, parent: MemberID(2), child: MemberID(3), stripes: StripeSet(rawValue: 4),
            backupStripes: StripeSet(rawValue: 8), keyPeriod: 5, serial: 6, seenAt: home, isPortKnown: true,
            key: key)
        #expect(vouched.isGenuine(key: key) && vouched.vouches(for: home, key: key))
        for port: UInt16 in 5_005...6_004 {
            var neighbour = home
            neighbour.port = port
            #expect(!vouched.vouches(for: neighbour, key: key))
        }
    }
}
