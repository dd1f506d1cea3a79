internal import FreshetCore

/// Counts how many packets of each second came, at once or by repair.
///
/// A second is judged a grace time after its end, when its retransmissions have come. Time advances with packets only.
struct DeliveryMeter {
    /// The packets that were sent in about one second.
    struct Sample {
        var expectedCount = 0
        /// Those that came by any path, and their bytes.
        var receivedCount = 0
        var byteCount = 0
        /// Those that came as first transmissions.
        var originalCount = 0
        var duration = Nanoseconds.zero
        var start = Instant.zero
        /// The stream paused in an outage or a stall. Or a stripe was catching up, and its packets only seem lost.
        var isDisturbed = false

        /// Packets of 1000 that stayed lost. A single one counts for nothing.
        var residualPerMille: Int {
            let missing = expectedCount - receivedCount
            return missing > 1 ? missing * 1000 / expectedCount : 0
        }
        /// Packets of 1000 whose first transmission was lost.
        var lossPerMille: Int { max(0, expectedCount - originalCount) * 1000 / max(1, expectedCount) }
        /// Kilobits a second that came.
        var kilobits: Int { byteCount * 8_000 / Int(max(1, duration.count / 1_000)) }
        /// Kilobits a second that were sent.
        var sentKilobits: Int { kilobits * expectedCount / max(1, receivedCount) }

        @inline(__always)
        fileprivate mutating func add(_ bytes: Int, isOriginal: Bool) {
            receivedCount &+= 1
            byteCount &+= bytes
            if isOriginal { originalCount &+= 1 }
        }
    }

    private static let interval = Nanoseconds.seconds(1)
    /// A slow stream's samples last until they have so many packets.
    private static let leastCount: Int64 = 40
    /// A longer pause is no congestion: a full link delivers all the time.
    private static let pauseLimit = Nanoseconds.milliseconds(500)
    /// A number so far from the highest begins a new count.
    private static let jumpLimit: Int64 = 1 << 14

    private let grace: Nanoseconds
    /// The numbers above `low` up to `highest`.
    private var open = Sample()
    private var low: Int64 = 0
    /// The packets that have come since the open sample began, whatever their numbers.
    private var arrivalCount = 0
    private(set) var highest: Int64?
    private var lastProgress = Instant.zero
    /// The numbers right before, while retransmissions of them are awaited.
    private var closed: Sample?

    /// Missing packets are of use for `latency`.
    init(latency: Nanoseconds) { grace = min(latency, .milliseconds(900)) }

    /// Forgets all counts.
    mutating func restart() {
        highest = nil
        closed = nil
    }

    /// Packet `number` came for the first time; gives a sample when one is complete.
    @inline(__always)
    mutating func note(_ number: Int64, byteCount: Int, isOriginal: Bool, arrival: Instant) -> Sample? {
        guard let former = highest, (number &- former).magnitude < DeliveryMeter.jumpLimit else {
            (highest, low, lastProgress, closed) = (number, number, arrival, nil)
            open = Sample(start: arrival)
            arrivalCount = 0
            return nil
        }
        if number > former {
            if arrival - lastProgress > DeliveryMeter.pauseLimit {
                open.isDisturbed = true
                closed?.isDisturbed = true
            }
            (highest, lastProgress) = (number, arrival)
        }
        arrivalCount &+= 1
        if number > low {
            open.add(byteCount, isOriginal: isOriginal)
        } else if let count = closed?.expectedCount, number > low &- Int64(count) {
            closed?.add(byteCount, isOriginal: isOriginal)
        }
        let age = arrival - open.start
        if closed != nil { return age >= grace ? closed.take() : nil }
        if age >= DeliveryMeter.interval { close(at: arrival) }
        return nil
    }

    private mutating func close(at now: Instant) {
        guard let highest, highest &- low >= DeliveryMeter.leastCount else { return }
        open.expectedCount = Int(highest &- low)
        open.duration = now - open.start
        let isCatchingUp = exchange(&arrivalCount, with: 0) * 100 > open.expectedCount * 105
        if isCatchingUp, open.receivedCount * 10 < open.expectedCount * 9 { open.isDisturbed = true }
        closed = open
        open = Sample(start: now)
        low = highest
    }

    /// The packets `run` came in order, right after the highest.
    mutating func pass(_ run: ClosedRange<Int64>, byteCount: Int, lastArrival: Instant) {
        guard highest != nil else { return }
        arrivalCount += run.count
        open.receivedCount += run.count
        open.originalCount += run.count
        open.byteCount += run.count * byteCount
        (highest, lastProgress) = (run.upperBound, lastArrival)
    }
}
