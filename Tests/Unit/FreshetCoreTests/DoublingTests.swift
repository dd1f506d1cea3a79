import FreshetCore
import Testing

struct DoublingTests {
    @Test func `the value doubles and then stays at the upper bound`() {
        var wait = Doubling(Nanoseconds.seconds(2)...Nanoseconds.seconds(10))
        let waits = (0..<100).map { _ in wait.next() }
        #expect(waits.prefix(3) == [.seconds(2), .seconds(4), .seconds(8)])
        #expect(waits.dropFirst(3).allSatisfy { $0 == .seconds(10) })
    }

    @Test func `a reset returns to the lower bound`() {
        var count = Doubling(5...160)
        count.double()
        count.double()
        #expect(count.value == 20)
        count.reset()
        #expect(count.value == 5)
    }

    @Test(arguments: [(0, 3), (1, 6), (5, 96)])
    func `durations and counts double alike`(times: Int, expected: Int) {
        #expect(Int(3).doubled(times: times) == expected)
        #expect(Int64(3).doubled(times: times) == Int64(expected))
        #expect(Nanoseconds(3).doubled(times: times) == Nanoseconds(Int64(expected)))
    }
}
