import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberLocationTests {
    @Test func `an uncertain coordinate is surveyed every 3 s ten times, and then every 30 s`() {
        var location = MemberLocation()
        var seconds: [Int64] = []
        for second in 0...Int64(90)
        where location.isSurveyDue(isSource: false, now: ModelBench.at(second * 1_000)) {
            location.noteSurvey(wasSent: true, now: ModelBench.at(second * 1_000))
            seconds.append(second)
        }
        #expect(seconds == [0, 3, 6, 9, 12, 15, 18, 21, 24, 27, 57, 87])
    }
}
