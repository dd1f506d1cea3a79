import FreshetCore

/// Which of the last packets have come, by extended sequence number: one bit each in a ring. Older ones are taken for
/// copies: nobody waits for them any more.
struct ReceivedWindow: ~Copyable {
    private var words: [UInt64]
    private let mask: Int64
    /// The highest number that has come; `nil` before the first.
    private(set) var highest: Int64?

    init(packetCount: Int) {
        precondition(packetCount >= 64 && packetCount.nonzeroBitCount == 1)
        words = [UInt64](repeating: 0, count: packetCount / 64)
        mask = Int64(packetCount) - 1
    }

    /// Notes `sequence`; false when it has come before or is older than the window.
    mutating func insert(_ sequence: Int64) -> Bool {
        if let highest, sequence <= highest {
            if highest &- sequence > mask { return false }
        } else {
            advance(to: sequence)
        }
        let slot = Int(sequence & mask)
        let bit: UInt64 = 1 << UInt64(slot & 63)
        if words[slot >> 6] & bit != 0 { return false }
        words[slot >> 6] |= bit
        return true
    }

    /// Notes the numbers `run`, which follow right after the highest; whole words at once.
    mutating func insertRun(_ run: ClosedRange<Int64>) {
        var next = max(run.lowerBound, run.upperBound &- mask)
        while next <= run.upperBound {
            let count = min(64 &- (next & 63), run.upperBound &- next &+ 1)
            words[Int(next & mask) >> 6] |= (UInt64.max >> UInt64(64 &- count)) << UInt64(next & 63)
            next &+= count
        }
        highest = run.upperBound
    }

    private mutating func advance(to sequence: Int64) {
        // A difference below zero is one of numbers that only a liar sends.
        guard let old = highest, (0...mask).contains(sequence &- old) else {
            removeAll()
            highest = sequence
            return
        }
        var next = old &+ 1
        while next <= sequence {
            let slot = Int(next & mask)
            if slot & 63 == 0, sequence &- next >= 64 {
                words[slot >> 6] = 0
                next &+= 64
            } else {
                words[slot >> 6] &= ~(1 << UInt64(slot & 63))
                next &+= 1
            }
        }
        highest = sequence
    }

    /// `sequence` will come in a moment.
    func prefetch(_ sequence: Int64) { ArrayPlace(words).prefetch(from: Int(sequence & mask) >> 6) }

    /// Forgets all.
    mutating func removeAll() {
        for index in words.indices { words[index] = 0 }
        highest = nil
    }

    /// True when `sequence` has come, as far as is remembered.
    func contains(_ sequence: Int64) -> Bool {
        guard let highest, sequence <= highest, highest &- sequence <= mask else { return false }
        let slot = Int(sequence & mask)
        return words[slot >> 6] >> UInt64(slot & 63) & 1 == 1
    }
}
