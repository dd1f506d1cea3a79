internal import FreshetCore

/// Reports for how long a child has been losing many more packets than it did. The counts decay with each sample.
struct NACKMeter {
    /// The counts are in fractions of a packet.
    private static let unit = 256
    /// A sample counts for about so many samples.
    private static let memory = 8
    /// The least loss that counts, in packets and in percent.
    private static let leastCount = 2
    private static let leastPercent = 10
    /// Without a usual loss to compare with, only more loss than any usable link has counts.
    private static let severePercent = 40

    /// Zero while the child's loss is not unusual.
    private(set) var duration = Nanoseconds.zero
    private var total: Int?
    /// What the child's usual loss adds up to, if that is known.
    private var usual: Int?
    private var requested = 0
    private var sent = 0

    /// Takes the sample of one ``ChildTrials/interval``. Without one, the meter starts again and keeps the usual loss.
    mutating func note(_ sample: ChildTrials.Sample?) {
        guard let sample else { return (duration, total, requested, sent) = (.zero, nil, 0, 0) }
        guard let former = exchange(&total, with: sample.requestedCount) else {
            let samplesPerSecond = Int(Nanoseconds.seconds(1).count / ChildTrials.interval.count)
            usual = usual ?? sample.usualCount.map { $0 * Self.unit * Self.memory / samplesPerSecond }
            return
        }
        requested += max(0, sample.requestedCount - former) * Self.unit - requested / Self.memory
        sent += sample.sentCount * Self.unit - sent / Self.memory
        let percent = usual == nil ? Self.severePercent : Self.leastPercent
        let isLossy = requested - 2 * (usual ?? 0) > max(Self.leastCount * Self.unit, sent * percent / 100)
        duration = isLossy ? duration + ChildTrials.interval : .zero
    }
}
