import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct UpLinkTests: PartSuite {
    @Test func `the handshake backs off, and requests from the stripe that is furthest behind`() {
        var random = PRNG(seed: 1)
        let admissionToken = AdmissionToken(
            epoch: Self.epoch, parent: MemberID(2), child: MemberID(1), stripes: StripeSet(first: 2),
            backupStripes: [], keyPeriod: 10, serial: 1, key: Self.key)
        var link = UpLink(admissionToken: admissionToken, random: &random, now: .zero)
        let nonce = link.nonce
        for delay: Int64 in [100, 200, 400, 800, 1_600, 1_600] {
            #expect(link.nextRequest(retryInterval: .milliseconds(100), now: .zero) == .hello(nonce: nonce))
            #expect(link.retryDeadline == at(delay))
        }
        #expect(link.want(0, from: 50, fromKeyframe: false) == false)
        #expect(link.noteCookie(7, nonce: nonce &+ 1, now: .zero) == false)
        #expect(link.noteCookie(7, nonce: nonce, now: .zero) == true)
        #expect(link.want(1, from: 61, fromKeyframe: false) == true)
        let expected = Subscription(
            cookie: 7, nonce: nonce, stripes: admissionToken.stripes, fromSequence: 50, fromKeyframe: false,
            admissionToken: admissionToken)
        #expect(link.nextRequest(retryInterval: .milliseconds(100), now: .zero) == .subscribe(expected))
    }
}
