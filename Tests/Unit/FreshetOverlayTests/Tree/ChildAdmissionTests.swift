import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ChildAdmissionTests: PartSuite {
    @Test(arguments: [7, 8, 12, 13] as [UInt32])
    func `an admission token is valid within two key periods, and needs a cookie at another host`(
        keyPeriod: UInt32
    ) {
        var state = state()
        let admission = ChildAdmission(random: &state.random)
        state.membership.note(
            StreamStateMessage(epoch: 0, hasEnded: false, highestSequence: 0, keyPeriod: keyPeriod))
        let reasons = [5, 6].map { admission.refusal(of: request(5), from: Self.address($0), in: state) }
        #expect(reasons == [(8...12).contains(keyPeriod) ? nil : .admissionToken, .cookie])
    }
}
