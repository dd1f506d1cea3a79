import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct OverloadDetectorTests {
    /// Sends 400 packets a second for 10 s; from the third second on they have `delay` in ms, or are lost without one.
    /// Gives how many milliseconds of arrivals later the detector speaks, and its rate.
    private func detect(ancestors: Int = 0, _ delay: (Int64) -> Int64?) -> (after: Int64, kilobits: Int)? {
        var (detector, queue) = (OverloadDetector(), QueueDelay())
        detector.ancestorCount = ancestors
        for number in 0..<Int64(4000) {
            guard let late = number < 800 ? 0 : delay(number - 800) else { continue }
            let now = Instant.zero + .microseconds(number * 2500 + late * 1000)
            detector.note(byteCount: 1250, isOriginal: true)
            if queue.note(UInt32(number * 225), arrival: now) {
                detector.endInterval(queue, highest: number, now: now)
            }
            if let kilobits = detector.kilobits { return (now.nanoseconds / 1_000_000 - 2000, kilobits) }
        }
        return nil
    }

    @Test func `a queue that overflows or grows is an overload, with the link's rate`() throws {
        let overflowing = try #require(detect { $0 % 2 == 0 ? 50 : nil })
        let growing = try #require(detect { $0 * 5 / 2 })
        for found in [overflowing, growing] {
            #expect(found.after <= 1300 && abs(found.kilobits - 2000) < 100)
        }
    }

    @Test func `random loss, a longer route and an outage are none`() {
        #expect(detect { $0 % 5 == 0 ? nil : 0 } == nil)
        #expect(detect { _ in 80 } == nil)
        #expect(detect { $0 < 600 ? nil : 0 } == nil)
    }

    @Test(arguments: [130, 260] as [Int64], [10, 40, 60] as [Int64])
    func `a source that stalls several times in a row is none`(pause: Int64, packetsBetween: Int64) {
        #expect(detect { min($0 / packetsBetween + 1, 5) * pause } == nil)
    }

    @Test func `a child speaks after its parent`() throws {
        let times = try [0, 1].map { try #require(detect(ancestors: $0) { $0 % 2 == 0 ? 50 : nil }).after }
        #expect(times[1] - times[0] >= 450)
    }
}
