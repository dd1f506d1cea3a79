internal import FreshetCore

/// Decides what a jump in a source's 16-bit sequence numbers means: an outage, or a new numbering (RFC 3550 A.1).
///
/// Timestamps decide. Through an outage they run on with the arrival times, and at the stream's mean rate they show how
/// often the numbers have wrapped. After a restart they do not fit the numbers.
struct SequenceContinuity {
    /// What a packet's number means.
    enum Verdict: Equatable {
        /// It is the extended number nearest to the highest.
        case continues
        /// After an outage it is this extended number.
        case resumes(Int64)
        /// It begins a new numbering, if the next packet follows it.
        case suspect
        /// It begins a new numbering.
        case restarts
    }

    /// A packet, with its number extended to the one nearest to the highest.
    struct Sample {
        var number: Int64
        var timestamp: UInt32
        var arrival: Instant
    }

    /// The shortest silence in which the numbers can wrap: 32,768 packets at 1.4 Gbit/s.
    static let outageTimeout = Nanoseconds.milliseconds(250)
    /// A step up to this is loss, whatever the timestamps say.
    static let stepLimit: Int64 = 16
    /// MAX_DROPOUT of RFC 3550 A.1.
    private static let dropoutLimit: Int64 = 3000
    /// Timestamp ticks a second.
    private static let second: Int64 = 90_000

    /// The next packet comes from another address than the last.
    var hasNewSender = false
    private var first: Sample?
    /// The newest packet that came as an original. Retransmissions and FEC may have taken the highest number past it.
    private var number: Int64 = 0
    /// The latest timestamp and arrival; reordered frames take timestamps back a little.
    private var timestamp: UInt32 = 0
    private var arrival = Instant.zero
    /// What has gone by outside of outages.
    private var flow = (packets: Int64(0), ticks: Int64(0), duration: Nanoseconds.zero)

    /// The usual case of ``judge(_:highest:announced:hasCome:)``: true when `sample` is at most a few ahead.
    @inline(__always)
    mutating func follows(_ sample: Sample, highest: Int64?) -> Bool {
        guard first != nil, let highest else {
            first = sample
            number = sample.number
            (timestamp, arrival, hasNewSender) = (sample.timestamp, sample.arrival, false)
            return true
        }
        let step = sample.number &- highest
        guard step > 0, step <= SequenceContinuity.stepLimit else { return false }
        advance(to: sample, step: step)
        return true
    }

    /// Judges a packet that does not follow. `announced` is the last number that the source has reported, and `hasCome`
    /// says that a packet with this number came before.
    mutating func judge(_ sample: Sample, highest: Int64, announced: Int64?, hasCome: Bool) -> Verdict {
        let (step, gap) = (sample.number - highest, sample.arrival - arrival)
        if !hasNewSender, step <= 0, (1...SequenceContinuity.stepLimit).contains(sample.number - number) {
            advance(to: sample, step: sample.number - number)
            return .continues
        }
        if gap >= SequenceContinuity.outageTimeout || hasNewSender,
            let count = countThroughOutage(sample, step: step, reported: announced.map { $0 - highest })
        {
            (timestamp, arrival, hasNewSender) = (sample.timestamp, sample.arrival, false)
            number = highest + count
            return .resumes(number)
        }
        if hasNewSender { return .restarts }
        if step > 0 {
            guard isLoss(sample, step: step) else { return .suspect }
            advance(to: sample, step: step)
            return .continues
        }
        return isOld(sample, behind: -step, hasCome: hasCome) ? .continues : .suspect
    }

    @inline(__always)
    private mutating func advance(to sample: Sample, step: Int64) {
        let (ticks, gap) = (ticks(to: sample), sample.arrival - arrival)
        let second = SequenceContinuity.second
        if ticks > 0 || ticks < -second { timestamp = sample.timestamp }
        if gap < .seconds(1), ticks < 10 * second {
            flow = (flow.packets &+ step, flow.ticks &+ max(0, ticks), flow.duration + max(.zero, gap))
        }
        number = sample.number
        arrival = max(arrival, sample.arrival)
        hasNewSender = false
    }

    @inline(__always)
    private func ticks(to sample: Sample) -> Int64 { Int64(Int32(bitPattern: sample.timestamp &- timestamp)) }

    /// The ticks that go by in `gap`. A file may be sent faster than real time.
    private func ticks(in gap: Nanoseconds) -> Int64 {
        guard flow.duration >= SequenceContinuity.outageTimeout, flow.ticks > 0 else {
            return scale(gap.count, SequenceContinuity.second, 1_000_000_000)
        }
        return scale(gap.count, flow.ticks, flow.duration.count)
    }

    /// By how much the numbers have advanced if the source has run on; `nil` when it cannot have.
    private func countThroughOutage(_ sample: Sample, step: Int64, reported: Int64?) -> Int64? {
        let gap = sample.arrival - arrival
        var estimate = scale(gap.count, flow.packets, flow.duration.count)
        // Some senders leave the timestamp as it is.
        if flow.ticks > 0 || sample.timestamp != timestamp {
            let (expected, second) = (ticks(in: gap), SequenceContinuity.second)
            let passed = expected + Int64(Int32(truncatingIfNeeded: ticks(to: sample) &- expected))
            guard passed > 0, passed * 4 + second >= expected, passed <= expected * 4 + second else {
                return nil
            }
            estimate = scale(passed, flow.packets, flow.ticks)
        }
        if let reported, reported > estimate / 2, reported < 1 << 40 { estimate = reported }
        var count = estimate + Int64(Int16(truncatingIfNeeded: step &- estimate))
        if count <= 0 { count += 1 << 16 }
        return count <= estimate * 4 + SequenceContinuity.dropoutLimit ? count : nil
    }

    /// True when so many packets can be missing before `sample`.
    private func isLoss(_ sample: Sample, step: Int64) -> Bool {
        let (passed, gap) = (ticks(to: sample), sample.arrival - arrival)
        if gap >= SequenceContinuity.outageTimeout,
            abs(passed) > ticks(in: gap) * 4 + 10 * SequenceContinuity.second
        {
            return false
        }
        if step <= SequenceContinuity.dropoutLimit { return true }
        let estimate = scale(passed, flow.packets, flow.ticks)
        return estimate * 8 >= step && estimate <= step * 8
            || scale(gap.count, flow.packets, flow.duration.count) * 8 >= step
    }

    /// True for a late packet or a duplicate: neither is newer than all before it, nor very old.
    private func isOld(_ sample: Sample, behind: Int64, hasCome: Bool) -> Bool {
        guard let first else { return true }
        let passed = ticks(to: sample)
        if !hasCome, behind <= SequenceContinuity.dropoutLimit,
            sample.number >= first.number || behind <= SequenceContinuity.stepLimit
        {
            return true
        }
        // The same stream once more.
        if hasCome, behind >= 32, sample.number == first.number, sample.timestamp == first.timestamp {
            return false
        }
        return passed <= 0 && passed > -10 * SequenceContinuity.second
            && (!hasCome && sample.number >= first.number || behind <= SequenceContinuity.dropoutLimit)
    }

    /// `value` × `factor` ÷ `divisor`, within 2^40; 0 without a divisor.
    private func scale(_ value: Int64, _ factor: Int64, _ divisor: Int64) -> Int64 {
        guard divisor > 0 else { return 0 }
        return Int64(max(-(1 << 40), min(1 << 40, Int128(value) * Int128(factor) / Int128(divisor))))
    }
}
