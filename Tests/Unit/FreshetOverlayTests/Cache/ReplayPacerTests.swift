import FreshetCore
import FreshetOverlay
import Testing

struct ReplayPacerTests {
    @Test(
        "Packets keep their distance across a wrap; a jump is not waited for, and a long delay is not made up for"
    )
    func pace() {
        var pacer = ReplayPacer()
        let steps: [(UInt32, Int64)] = [
            (.max - 899, 0), (900, 0), (900, 5), (9_000_000, 20), (9_000_900, 5000),
        ]
        let times = steps.map { pacer.due($0.0, now: .zero + .milliseconds($0.1)).nanoseconds / 1_000_000 }
        #expect(times == [0, 20, 20, 20, 5000])
    }
}
