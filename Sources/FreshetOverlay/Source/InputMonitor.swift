import FreshetCore
import FreshetWire

/// Finds out why a sender's input is silent, so that its receivers can tell a pause from an outage. They could not see
/// either where the stream gets new timestamps, or has no BYE.
struct InputMonitor {
    /// After so long without a packet, those before a reported absence have left.
    private static let silence = Nanoseconds.milliseconds(250)
    /// An outage that was reported so long before the last packet has not interrupted the stream.
    private static let longestDelay = Nanoseconds.seconds(10)

    /// Stays until the next packet.
    private(set) var absence: InputAbsence?
    private var lastSent: Instant?
    private var reports: [StreamGaps.Report] = []
    private var reportCount = 0

    init() { reports.reserveCapacity(64) }

    /// A packet has been sent.
    @inline(__always)
    mutating func noteSent(context: borrowing StageContext) {
        if exchange(&lastSent, with: context.now) == nil { takeReports(context: context) }
        absence = nil
    }

    /// True when ``absence`` is new. The next packet may be the first of a stream that `isNew`.
    @inline(__always)
    mutating func update(isNew: Bool = false, context: borrowing StageContext) -> Bool {
        guard let lastSent, isNew || context.now - lastSent >= Self.silence else { return false }
        takeReports(context: context)
        guard absence == nil else { return false }
        // A backup's outages have a length, and leave no silence.
        let first = reports.first {
            $0.cause.isAbsence && $0.length == nil && $0.arrival > lastSent - Self.longestDelay
        }
        absence = first.map { $0.cause == .pause ? .ended : .away }
        return absence != nil
    }

    @inline(never)
    private mutating func takeReports(context: borrowing StageContext) {
        reports.removeAll(keepingCapacity: true)
        context.gaps?.takeReports(after: &reportCount, into: &reports)
    }
}

extension InputMonitor {
    /// Has `node`, a tree's source, report an absence that is new.
    @inline(__always)
    mutating func report(to node: inout TreeNode, isNew: Bool = false, context: borrowing StageContext) {
        if update(isNew: isNew, context: context), let absence { node.report(absence) }
    }

    /// That source sends a packet. An absence before it is reported first.
    @inline(__always)
    mutating func noteSent(by node: inout TreeNode, context: borrowing StageContext) {
        report(to: &node, context: context)
        noteSent(context: context)
    }
}
