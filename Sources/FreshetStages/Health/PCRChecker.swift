import FreshetCore
import FreshetWire

/// Checks the PCRs of one PID: their interval, their jumps, and at a constant rate their accuracy.
struct PCRChecker {
    /// A PCR, and where and when it came.
    struct Sample {
        /// In ticks of 27 MHz.
        var value: Int64
        /// How many packets of the stream came before it.
        var position: Int
        var arrival: Instant
        /// The decoding time of the frame that begins in its packet, in ticks of 90 kHz.
        var frameTime: Int64?
    }

    /// In ticks of 27 MHz: 100 ms, and the 700 ms that frames may be apart.
    private static let intervalLimit: Int64 = 2_700_000, frameIntervalLimit: Int64 = 18_900_000
    /// One second. Loss and reordering explain no jump that differs from the time between the arrivals by more.
    private static let lossTolerance: Int64 = 27_000_000

    private var last: Sample?
    /// The longest recent interval. It shrinks by a quarter with each shorter one.
    private var usualStep: Int64?
    private var hasFrameBetween = false
    private var hasLossBetween = false
    /// Intervals in a row that were too long. Loss explains only the first two.
    private var longCount = 0
    private var accuracy = PCRAccuracy()

    /// A frame begins on its PID, in a packet without a PCR.
    mutating func noteFrame() { hasFrameBetween = true }

    /// The stream has lost packets.
    mutating func noteLoss() { hasLossBetween = true }

    /// True when `sample` has the value of the PCR before it.
    func repeats(_ sample: Sample) -> Bool { sample.value == last?.value }

    /// Takes the next PCR, and returns its error. Only a stream that `isPadded` with null packets has a constant rate.
    mutating func check(_ sample: Sample, isPadded: Bool) -> HealthIndicator? {
        defer {
            last = sample
            hasFrameBetween = false
            hasLossBetween = false
        }
        guard let last else { return nil }
        let step = ClockReference.step(from: last.value, to: sample.value)
        defer { usualStep = max(min(step, PCRChecker.frameIntervalLimit), (usualStep ?? 0) * 3 / 4) }
        if (0...PCRChecker.intervalLimit).contains(step) {
            longCount = 0
            if hasLossBetween { return nil }
            let isAccurate = accuracy.isAccurate(ticks: step, packetCount: sample.position - last.position)
            return isAccurate || !isPadded ? nil : .pcrAccuracy
        }
        longCount += 1
        accuracy = PCRAccuracy()
        let elapsed = max(0, (sample.arrival - last.arrival).count) / 1000 * 27
        if hasLossBetween, longCount <= 2,
            (-PCRChecker.lossTolerance...elapsed + PCRChecker.lossTolerance).contains(step)
        {
            return nil
        }
        if step < 0 { return .pcrDiscontinuity }
        if isFrameInterval(step, from: last, to: sample) { return nil }
        return elapsed >= step / 2 ? .pcrRepetition : .pcrDiscontinuity
    }

    /// Muxers of variable rate write a PCR only with a frame, and a steady frame rate may be below ten a second.
    private func isFrameInterval(_ step: Int64, from last: Sample, to sample: Sample) -> Bool {
        guard !hasFrameBetween, step <= PCRChecker.frameIntervalLimit, step <= 2 * (usualStep ?? step),
            let start = last.frameTime, let end = sample.frameTime
        else { return false }
        return ClockReference.step(from: start * 300, to: end * 300) >= step / 2
    }
}
