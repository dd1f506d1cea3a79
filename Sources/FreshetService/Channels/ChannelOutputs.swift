import FreshetEngine
import FreshetNet

/// The outputs of a channel over all its runs: their states, their counts, and what the log has been told of them.
struct ChannelOutputs {
    /// A line for the log.
    typealias Line = (level: ServiceLog.Level, text: String)

    /// As last updated, with the counts of earlier runs.
    private(set) var reports: [OutputReport]
    private var earlier: [OutputReport?]
    /// The failure that was logged for each output, until that has worked again.
    private var logged: [String?]
    var requiresHTTP: Bool

    /// The outputs of `plan`, before its first run.
    init(_ plan: ChannelPlan) {
        reports = Supervision(plan.pipeline).reports
        for index in reports.indices { reports[index].state = .stopped }
        earlier = reports
        logged = reports.map { _ in nil }
        requiresHTTP = plan.requiresHTTP
    }

    /// The error of the first output that has failed.
    var failure: String? { reports.first { $0.state == .failed }?.error }

    /// The same if every output beside HTTP has failed, and was not going on by itself.
    var totalFailure: String? {
        let own = reports.filter { $0.kind != "http" }
        return own.allSatisfy { $0.state == .failed && !$0.hasOwnNotices } ? failure : nil
    }

    /// Why HTTP clients cannot have the stream.
    var httpRefusal: String? {
        reports.contains { $0.kind == "http" && $0.lacksSecret }
            ? "the stream is encrypted, and the channel has no secret" : nil
    }

    /// Takes the `current` reports of a run. Returns the news: a failure that repeats is told once.
    mutating func update(_ current: [OutputReport], httpByteCount: Int) -> [Line] {
        var lines: [Line] = []
        if !current.elementsEqual(reports, by: { $0.kind == $1.kind && $0.target == $1.target }) {
            let indices = current.map { output in
                reports.firstIndex { $0.kind == output.kind && $0.target == output.target }
            }
            logged = indices.map { $0.flatMap { logged[$0] } }
            earlier = indices.map { $0.flatMap { earlier[$0] } }
            reports = current
        }
        for (index, var report) in current.enumerated() {
            report.byteCount += earlier[index]?.byteCount ?? 0
            report.failureCount += earlier[index]?.failureCount ?? 0
            if report.kind == "http", report.target.isEmpty {
                report.byteCount = httpByteCount
                if report.lacksSecret, !requiresHTTP {
                    (report.state, report.failureCount) = (.unavailable, 0)
                }
            }
            reports[index] = report
            if let line = news(of: report, at: index) { lines.append(line) }
        }
        return lines
    }

    private mutating func news(of report: OutputReport, at index: Int) -> Line? {
        switch report.state {
        case .failed, .unavailable:
            // A stage in front of several outputs fails them all.
            let reason = "\(report.state): \(report.error)"
            let isKnown = report.hasOwnNotices || logged.contains(reason)
            logged[index] = reason
            if isKnown { return nil }
            if report.state == .unavailable { return (.info, "HTTP is off: \(httpRefusal ?? report.error)") }
            return (.error, "output \(report.id) has failed: \(report.error)")
        case .running, .listening:
            // SRT and RTMP have a notice for it.
            guard logged[index].take() != nil, !URLParts.isPushed(report.target) else { return nil }
            return (.info, "output \(report.id) works again")
        case .starting, .stopped: return nil
        }
    }

    /// The run has ended. A failure stays in sight.
    mutating func endRun() {
        for index in reports.indices where reports[index].state != .failed {
            (reports[index].state, reports[index].error) = (.stopped, "")
        }
        earlier = reports
    }
}
