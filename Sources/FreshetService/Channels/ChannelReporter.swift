import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// Tells the log and the hook what happens in one channel.
struct ChannelReporter {
    var definition: ChannelDefinition
    /// Whether packets come; `nil` until the first.
    var hasSource: Bool?
    let resources: ChannelResources

    func log(_ level: ServiceLog.Level, _ message: String) {
        resources.log.write(level, definition.shown(message), channel: definition.name)
    }

    func log(_ lines: [ChannelOutputs.Line]) { for line in lines { log(line.level, line.text) } }

    func log(_ report: StageEventReport) {
        let level: ServiceLog.Level =
            switch report.event {
            case .silent, .secondSource: .warning
            case .notice(let text) where text.hasPrefix("cannot "): .warning
            default: .info
            }
        log(level, "\(report.stage): \(EventText.text(report.event))")
    }

    func noteComplete(_ file: RecordedFile) {
        let losses = file.gaps.filter(\.isLoss)
        log(.debug, "completed \(file.path)")
        if let line = file.gapSummary { log(.warning, line) }
        resources.runHook(
            of: definition, event: "segment",
            [
                "FILE": file.path, "BYTES": "\(file.byteCount)",
                "DURATION": Seconds.text(file.duration.count / 1_000_000),
                "TIME": file.time.map { WallTime(milliseconds: $0).text } ?? "", "GAPS": losses.words,
                "MISSING": Seconds.text(losses.missing),
            ])
    }

    /// Runs the hook when the source goes, and when it returns.
    mutating func noteSource(isPresent: Bool, _ values: [String: String] = [:]) {
        if hasSource == !isPresent {
            resources.runHook(of: definition, event: isPresent ? "source-returned" : "source-lost", values)
        }
        if isPresent || hasSource != nil { hasSource = isPresent }
    }
}
