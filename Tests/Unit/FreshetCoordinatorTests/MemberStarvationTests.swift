import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberStarvationTests {
    @Test func `a series ends after a second without a message`() {
        var starvation = MemberStarvation()
        starvation.note(0, now: .zero)
        starvation.note(1, now: ModelBench.at(900))
        #expect(starvation.duration(on: 0, now: ModelBench.at(1_500)) == .milliseconds(1_500))
        starvation.note(1, now: ModelBench.at(1_900))
        #expect(
            [0, 1].map { starvation.duration(on: $0, now: ModelBench.at(2_000)) } == [
                nil, .milliseconds(100),
            ])
    }
}
