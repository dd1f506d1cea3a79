internal import FreshetCore
internal import FreshetWire

/// Notices a path that carries a source's short reports, but not its media or FEC. A tunnel does that where fragments are
/// dropped.
struct MTUMonitor {
    /// The reports since the last comparison.
    private struct Period {
        let first: SenderReport
        let start: Instant
        var last: SenderReport
        var end: Instant
        let sender: PeerAddress
    }

    private static let periodLength = Nanoseconds.milliseconds(1400)
    /// Without a report for longer, the whole path may have been down.
    private static let reportTimeout = Nanoseconds.milliseconds(1100)
    private static let leastPacketCount: UInt32 = 8
    /// Shorter datagrams fit every path.
    private static let leastByteCount = 576
    /// So many reports in a row that announce FEC, without any FEC, are no accident.
    private static let fecReportLimit = 6

    /// The longest datagram on the media port in this period.
    private var largestByteCount = 0
    private var period: Period?
    private var fecReportCount = 0
    private var hasReportedMedia = false
    private var hasReportedFEC = false

    @inline(__always)
    mutating func noteMedia(byteCount: Int) { largestByteCount = max(largestByteCount, byteCount) }

    mutating func noteFEC() { fecReportCount = 0 }

    /// A sender report of Freshet has come.
    mutating func note(
        _ report: SenderReport, _ heartbeat: Heartbeat, from sender: PeerAddress, at arrival: Instant
    ) {
        if let current = period, arrival - current.end <= Self.reportTimeout {
            guard report.ssrc == current.first.ssrc else { return }
            period?.last = report
            period?.end = arrival
            if heartbeat.flags.contains(.hasFEC) { fecReportCount += 1 }
        } else {
            period = Period(first: report, start: arrival, last: report, end: arrival, sender: sender)
            fecReportCount = 0
        }
    }

    /// Compares a finished period with what has arrived at `path`, and returns a notice once. Call it only when no
    /// datagram waits to be read.
    @inline(__always)
    mutating func judge(_ path: DirectPath.Configuration, output: any NodeOutput) -> String? {
        guard let ended = period, ended.end - ended.start >= Self.periodLength else { return nil }
        return judge(ended, path, output: output)
    }

    private mutating func judge(_ ended: Period, _ path: DirectPath.Configuration, output: any NodeOutput)
        -> String?
    {
        let largest = exchange(&largestByteCount, with: 0)
        period = Period(
            first: ended.last, start: ended.end, last: ended.last, end: ended.end, sender: ended.sender)
        let packetCount = ended.last.packetCount &- ended.first.packetCount
        guard packetCount >= Self.leastPacketCount else { return nil }
        let payload = Int((ended.last.octetCount &- ended.first.octetCount) / packetCount)
        let isIPv4 = path.address.isIPv4
        if largest < payload, payload > Self.leastByteCount {
            if exchange(&hasReportedMedia, with: true) { return nil }
            let byteCount = PacketSizeAdvice.fullByteCount(meanPayload: payload)
            let count = PacketSizeAdvice.count(insteadOf: byteCount, isIPv4: isIPv4)
            return
                "the reports of \(output.describe(ended.sender)) arrive, but its media does not; the path's MTU is "
                + "too small and the source needs --ts-packets \(count), or a firewall blocks port \(path.address.port)"
        }
        let fecSize =
            largest + PacketSizeAdvice.fecByteCount + PacketSizeAdvice.headerByteCount(isIPv4: isIPv4)
        guard path.listensForFEC, fecReportCount >= Self.fecReportLimit, fecSize > PacketSizeAdvice.tunnelMTU,
            !exchange(&hasReportedFEC, with: true)
        else { return nil }
        let count = PacketSizeAdvice.count(insteadOf: largest, isIPv4: isIPv4)
        return
            "the media of \(output.describe(ended.sender)) arrives, but its longer FEC does not; the path's MTU is too "
            + "small and the source needs --ts-packets \(count), or a firewall blocks port \(Int(path.address.port) + 2)"
    }
}
