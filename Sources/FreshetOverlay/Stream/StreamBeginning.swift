internal import FreshetCore
internal import FreshetWire

/// Finds out whether a receiver was already waiting when its stream began, and counts what it lacks of the beginning. The
/// reorder buffer cannot, since it never sees those numbers.
struct StreamBeginning {
    /// The first packet that arrived.
    private struct Start {
        let number: Int64
        let arrival: Instant
    }

    /// How much longer than their latency the stages downstream wait: as long as a source keeps its packets by default.
    private static let extraTime = Nanoseconds.seconds(1)
    /// Where the source does not say its age, the packets of so long a time show its rate.
    private static let rateInterval = Nanoseconds.milliseconds(400)

    private var waitingSince: Instant
    private var start: Start?
    private var lowest = Int64.max
    /// The stream's first packet, once the receiver is known to be owed it, and until when that may come.
    private var owed: (first: Int64, deadline: Instant)?
    private var isSettled = false
    /// True while the stages downstream are to wait for the beginning.
    private var isAwaited = false

    /// For a receiver that has had no other stream since `waitingSince`.
    init(waitingSince: Instant) { self.waitingSince = waitingSince }

    var deadline: Instant? { owed?.deadline }
    /// True until a heartbeat has shown whether anything is owed.
    var isUndecided: Bool { !isSettled && owed == nil }

    /// A new packet has come.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet) {
        if isSettled { return }
        if start == nil { start = Start(number: packet.info.extendedSequence, arrival: packet.info.arrival) }
        lowest = min(lowest, packet.info.extendedSequence)
        packet.info.awaitsBeginning = isAwaited
    }

    /// Reads a heartbeat whose highest packet has the number `last` here. If the beginning is to be requested, returns
    /// until when.
    mutating func note(
        _ heartbeat: Heartbeat, last: Int64, at arrival: Instant, latency: Nanoseconds, isInGroup: Bool
    ) -> Instant? {
        guard isUndecided, let start, heartbeat.packetCount > 0 else { return nil }
        let first = last &+ 1 &- Int64(clamping: min(heartbeat.packetCount, 1 << 32))
        isSettled = first >= lowest
        guard !isSettled, let age = Self.age(heartbeat, last: last, at: arrival, since: start) else {
            return nil
        }
        let began = arrival - age
        isSettled = began < waitingSince || heartbeat.ageCentiseconds == .max
        if isSettled { return nil }
        let isRequested =
            isInGroup && heartbeat.flags.contains(.retransmits) && arrival - start.arrival < latency
            && start.arrival - began < Self.extraTime * 2
        isAwaited = isRequested
        owed = (first, start.arrival + latency + (isAwaited ? Self.extraTime : .zero))
        return isRequested ? deadline : nil
    }

    /// The age that `heartbeat` states, or else an estimate that errs on the long side; `nil` if it is too early for that.
    private static func age(_ heartbeat: Heartbeat, last: Int64, at arrival: Instant, since start: Start)
        -> Nanoseconds?
    {
        if heartbeat.ageCentiseconds > 0 { return .milliseconds(Int64(heartbeat.ageCentiseconds) * 10) }
        let elapsed = arrival - start.arrival
        guard elapsed >= rateInterval, last > start.number else { return nil }
        let count = Int64(min(heartbeat.packetCount, 1 << 20))
        return min(elapsed / (last - start.number), .seconds(1)) * count * 5 / 4
    }

    /// Ends the wait when no group of `paths` misses a packet any more, and counts the rest when that is due.
    @inline(__always)
    mutating func advance(_ paths: borrowing FixedRing<DirectPath>, context: inout StageContext) {
        guard let owed else { return }
        if isAwaited {
            isAwaited = false
            for index in 0..<paths.count
            where paths[index].group.peek({ $0.link.node.openGapCount > 0 }) == true {
                isAwaited = true
            }
        }
        if owed.deadline <= context.now { close(context: &context) }
    }

    /// No more of the beginning will come.
    mutating func close(context: inout StageContext) {
        isSettled = true
        isAwaited = false
        guard let first = owed.take()?.first, first < lowest else { return }
        context.counters.add(.lost, Int(lowest - first))
        context.gaps?.reportMissingBeginning()
        context.report(.notice(DeliveryLedger.missing(Int(lowest - first), "first")))
    }
}
