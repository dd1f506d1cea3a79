import FreshetCore
import FreshetStages
import FreshetWire
import Testing

@Suite struct ScreenClockTests {
    private var clock = ScreenClock()

    /// Gives a datagram of packets with these PCRs, in milliseconds; `nil` stands for a packet without one.
    @discardableResult
    private mutating func give(_ references: [Int64?], at time: Int64) -> Bool {
        let null: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + [UInt8](repeating: 0xFF, count: 184)
        let bytes = references.flatMap {
            $0.map { ClockReference.packet(pid: 256, ticks: $0 * 27_000) } ?? null
        }
        return clock.take(bytes.span.bytes, at: milliseconds(time))
    }

    /// When the timestamp of so many milliseconds is shown, less the margin.
    private func time(of timestamp: Int64) -> Int64? {
        clock.lead(ofPlayerAt: Double(timestamp) / 1000, now: .zero).map {
            (($0 - PlayerMargin.least).count + 500_000) / 1_000_000
        }
    }

    @Test mutating func `late datagrams do not move the clock`() {
        #expect(time(of: 0) == nil && clock.isStarved(at: .zero))
        for index in 0..<Int64(200) {
            give([1000 + 40 * index], at: 5000 + 40 * index + [0, 0, 30, 7, 35][Int(index % 5)])
            #expect(time(of: 3000) == 7000)
        }
    }

    @Test mutating func `a PCR counts from the first byte of its datagram`() {
        // Each packet takes 20 ms, and every fifth has a PCR.
        for index in 0..<Int64(60) {
            give((7 * index..<7 * index + 7).map { $0 % 5 == 3 ? 20 * $0 : nil }, at: 1000 + 140 * index)
            if index > 0 { #expect(time(of: 500) == 1500) }
        }
    }

    @Test(arguments: [(100, 3000), (2000, 0), (-100, 0)] as [(Int64, Int64)])
    mutating func `the clock follows a stream that becomes later or earlier`(step: Int64, within: Int64) {
        for index in 0..<Int64(50) { give([200 * index], at: 1000 + 200 * index) }
        for index in 50...50 + within / 200 {
            let hasJumped = give([200 * index], at: 1000 + step + 200 * index)
            #expect(!hasJumped)
        }
        #expect(time(of: 0) == 1000 + step)
    }

    @Test(arguments: [(0, true), (3900, true), (60_000, true), (9000, false)] as [(Int64, Bool)])
    mutating func `timestamps begin anew unless the time explains them`(next: Int64, jumps: Bool) {
        for index in 0...Int64(100) { give([40 * index], at: 1000 + 40 * index) }
        #expect(!clock.isStarved(at: milliseconds(5100)) && clock.isStarved(at: milliseconds(6000)))
        let hasJumped = give([next], at: 10_000)
        #expect(hasJumped == jumps && time(of: next) == 10_000)
    }

    @Test mutating func `a wrap is no jump, however the player counts`() {
        let wrap = ClockReference.modulus / 27_000
        for index in Int64(-50)..<50 {
            let hasJumped = give([wrap + 40 * index], at: 5000 + 40 * index)
            #expect(!hasJumped)
        }
        #expect(time(of: wrap + 100) == 5100 && time(of: 99) == 5100)
        #expect(clock.lead(ofPlayerAt: .infinity, now: .zero) == nil)
    }
}
