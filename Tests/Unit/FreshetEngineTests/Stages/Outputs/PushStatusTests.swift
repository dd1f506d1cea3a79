import FreshetCore
import Testing

@testable import FreshetEngine

struct PushStatusTests {
    private var status = PushConnection.Status(url: "U")

    @Test mutating func `each cause is reported once, also when the connection breaks again and again`() {
        #expect(status.phase == .connecting)
        for round in 0..<3 {
            status.fail("refused", next: "trying again")
            status.send(1, now: .zero + .seconds(Int64(round) * 10))
            #expect(status.phase == .sending && status.failure == nil)
            status.fail("closed", next: nil)
        }
        #expect(status.notices == ["cannot send to U: refused; trying again", "cannot send to U: closed"])
        #expect(status.phase == .failed && status.failure == "closed" && status.failureCount == 6)
    }

    @Test mutating func `after a recovery the same cause is reported again`() {
        status.fail("closed", next: nil)
        for second in 0..<6 { status.send(1, now: .zero + .seconds(Int64(second))) }
        status.fail("closed", next: nil)
        #expect(status.notices == ["cannot send to U: closed", "sending to U", "cannot send to U: closed"])
    }
}
