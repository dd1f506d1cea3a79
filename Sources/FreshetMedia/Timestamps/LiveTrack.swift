/// One track of a ``LiveClock``: maps its timestamps, and measures them against their arrival. Times are in microseconds.
struct LiveTrack {
    /// A rate that differs from another by less than this part is the same.
    static let rateTolerance = 0.03
    /// Timestamps that advance by less than `leastAdvance` for more than `frozenLimit` frames stand still.
    static let leastAdvance: Int64 = 100
    static let frozenLimit = 5
    /// How many windows a rate must last.
    private static let historyCount = 3
    /// For how many windows a lead is remembered: a congested network may deliver its backlog that much later.
    private static let memoryCount = 15
    /// 142 years. No stream gets there, but damaged times can add up to it.
    private static let end: Int64 = 1 << 52

    /// The frame that was earliest in a window.
    private struct Peak {
        /// Its time without steps, less its arrival.
        var lead: Int64
        var arrival: Int64
    }

    /// The last frame: its own time, its corrected time and its arrival.
    private(set) var time: Int64
    private(set) var placed: Int64
    private var arrival: Int64
    /// The usual distance of two frames in the source's time.
    private(set) var interval: Int64 = 0
    private(set) var frozenCount = 0
    /// Corrected time per source time.
    private(set) var scale = 1.0
    /// What is still to be added to the corrected time.
    private var pending: Int64 = 0
    /// The source's time without its steps.
    private var position: Int64
    private var peak: Peak?
    private var lastPeak: Peak?
    /// The largest lead of the corrected times in this window, and in the last windows.
    private var lead: Int64?
    private var leads: [Int64] = []
    /// Source time per real time in the last windows.
    private(set) var rates: [Double] = []
    /// How long the samples of this window last, and where the window began.
    private var audioDuration: Int64 = 0
    private var windowPosition: Int64
    /// True for audio whose timestamps agree with the number of its samples.
    private(set) var countsSamples = false

    /// The track's lead when it is in step, against a zero that all tracks share.
    var baseline: Int64?
    /// How far it was ahead of that in the last window.
    var lastSkew: Int64 = 0
    /// True once its skew has been corrected; it is then kept close.
    var isSteered = false

    /// A track whose first frame has `time`.
    init(time: Int64, placed: Int64, arrival: Int64) {
        (self.time, self.placed, self.arrival) = (time, placed, arrival)
        (position, windowPosition) = (time, time)
    }

    /// The lead of the last window.
    var lastLead: Int64 { leads.last ?? 0 }
    /// The largest lead of this window and the last.
    var recentLead: Int64 { max(lead ?? .min, leads.last ?? .min, placed + pending - arrival) }
    /// True when frames have come much faster than real time in this window; in the first, more than probing explains.
    var isRacing: Bool {
        leads.isEmpty ? position - windowPosition > 10_000_000 : (lead ?? lastLead) - lastLead > 2_000_000
    }
    /// How much the lead has changed in the last windows.
    var unsteadiness: Int64 {
        let recent = leads.suffix(LiveTrack.historyCount + 1)
        return (recent.max() ?? 0) - (recent.min() ?? 0)
    }
    /// The largest lead that is remembered.
    var bestLead: Int64 { max(recentLead, leads.max() ?? .min) }
    /// True when the timestamps have kept to real time in one of the last windows.
    var keepsRealTime: Bool { rates.contains { abs($0 - 1) <= LiveTrack.rateTolerance } }

    /// Source time per real time: 1 when it is right, and `nil` while the last windows disagree.
    var steadyRate: Double? {
        guard rates.count == LiveTrack.historyCount, let low = rates.min(), let high = rates.max() else {
            return nil
        }
        let (mean, tolerance) = (rates.reduce(0, +) / Double(rates.count), LiveTrack.rateTolerance)
        if low > 1 - tolerance, high < 1 + tolerance { return mean }
        let isOneSided = low > 1 + tolerance || high < 1 - tolerance
        return isOneSided && low > 0.01 && high < low * 1.5 ? mean : nil
    }

    /// The lead of a frame that follows by `advance` and comes at `arrival`.
    func lead(of advance: Int64, arrival: Int64) -> Int64 { placed + pending + scaled(advance) - arrival }

    /// How far the source's time should have advanced for a frame that comes at `arrival`.
    func expectedAdvance(arrival: Int64, isFrozen: Bool) -> Int64 {
        if isFrozen { return max(1000, Int64(Double(arrival - self.arrival) / scale)) }
        // Jitter is no gap.
        let gap = Int64(Double(recentLead - lead(of: 0, arrival: arrival)) / scale)
        return gap > interval + 250_000 ? gap : max(1000, interval)
    }

    /// Takes the frame at `next`, where the timestamps have jumped by `step`.
    mutating func advance(to next: Int64, without step: Int64, arrival: Int64) {
        frozenCount = next - time < LiveTrack.leastAdvance ? frozenCount + 1 : 0
        let advance = next - time - step
        if advance > 0, step == 0 {
            interval = interval == 0 ? advance : (interval * 7 + min(advance, interval * 4)) / 8
        }
        let duration = scaled(advance)
        // Time cannot go back, so a track that is ahead runs at half speed. One that is far behind leaves a gap.
        let part =
            pending > 500_000 ? pending : max(-max(0, duration) / 2, min(pending, max(0, duration) / 2))
        pending -= part
        func limited(_ value: Int64) -> Int64 { max(-LiveTrack.end, min(LiveTrack.end, value)) }
        (time, position, self.arrival) = (next, limited(position + advance), arrival)
        placed = limited(placed + duration + part)
    }

    /// Adds the last frame to the measurements of this window.
    mutating func measure(audioDuration: Int64) {
        self.audioDuration += audioDuration
        lead = max(lead ?? .min, placed + pending - arrival)
        if position - arrival >= peak?.lead ?? .min {
            peak = Peak(lead: position - arrival, arrival: arrival)
        }
    }

    /// Ends a window; false when it had no frame of this track.
    mutating func endWindow() -> Bool {
        guard let lead = lead.take(), let peak = peak.take() else { return false }
        leads = leads.suffix(LiveTrack.memoryCount) + [lead]
        if let lastPeak {
            // The peaks of two windows may be neighbours.
            let duration = max(peak.arrival - lastPeak.arrival, 1_000_000)
            rates =
                rates.suffix(LiveTrack.historyCount - 1) + [
                    1 + Double(peak.lead - lastPeak.lead) / Double(duration)
                ]
        }
        lastPeak = peak
        let covered = Double(position - windowPosition)
        countsSamples =
            audioDuration > 0 && abs(Double(audioDuration) - covered) <= covered * LiveTrack.rateTolerance
        (audioDuration, windowPosition) = (0, position)
        return true
    }

    /// The last window says nothing about the source's clock.
    mutating func forgetMeasurements() { (rates, lastSkew) = ([], 0) }

    /// Scales the distances of the frames from here on.
    mutating func setScale(_ next: Double) { scale = next }

    /// Moves the track by `duration`, as fast as that can be done.
    mutating func steer(by duration: Int64) {
        move(by: duration)
        lastSkew += duration
        isSteered = true
    }

    /// Moves the track by `duration` together with the one that its skew is measured against.
    mutating func move(by duration: Int64) {
        pending += duration
        leads = leads.map { $0 + duration }
    }

    /// Damaged times must not overflow, so the result is limited to about a year.
    private func scaled(_ duration: Int64) -> Int64 {
        scale == 1 ? duration : Int64(max(-3e13, min(3e13, (Double(duration) * scale).rounded())))
    }
}
