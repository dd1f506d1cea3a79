import FreshetCore
import FreshetEngine

/// Chooses the lines that a run prints for its events. What goes as it should is shown to a person, and not logged.
struct EventLines {
    private let showsStatus: Bool
    private var hasSource = false
    /// The last line has said that packets come.
    private var isReceiving = false

    init(showsStatus: Bool) { self.showsStatus = showsStatus }

    /// The lines for `reports`.
    mutating func lines(for reports: [StageEventReport]) -> [String] { reports.compactMap { line(for: $0) } }

    private mutating func line(for report: StageEventReport) -> String? {
        let text = EventText.text(report.event)
        if report.isStatus { return text }
        let wasReceiving = isReceiving
        isReceiving = false
        switch report.event {
        case .sourceChanged(let source) where !hasSource:
            hasSource = true
            isReceiving = showsStatus
            guard showsStatus else { return nil }
            // A tree names its source only by the SSRC.
            return source.hasPrefix("SSRC") ? "receiving" : "receiving from \(source)"
        // The status line at the start has said what is waited for.
        case .silent: return showsStatus && !hasSource ? nil : text
        case .resumed: return wasReceiving ? nil : text
        case .endOfStream where !showsStatus: return nil
        default: return "\(report.stage): \(text)"
        }
    }
}
