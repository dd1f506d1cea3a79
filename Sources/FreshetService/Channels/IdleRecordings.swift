import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// Goes on deleting the old files of a channel's recordings while the channel does not run.
struct IdleRecordings {
    private static let interval = Nanoseconds.seconds(10)

    private let retentions: [IdleRetention]
    private var deadline = Instant.zero
    private var job: BackgroundJob<[String]>?

    init(_ definition: ChannelDefinition, files: FileRule.Shared) {
        retentions = definition.plan.allStages.filter { $0.has(.records) }.compactMap {
            RecordStage.idleRetention(of: $0.arguments, rule: definition.fileRule(of: files))
        }
    }

    /// Begins what is due on a thread of its own, and returns the warnings of the last round.
    mutating func advance(to now: Instant) -> [String] {
        if let job {
            guard let warnings = job.result else { return [] }
            self.job = nil
            return warnings
        }
        guard now >= deadline, !retentions.isEmpty else { return [] }
        deadline = now + IdleRecordings.interval
        job = BackgroundJob(name: "freshet-expire") { [retentions] in retentions.flatMap { $0.apply() } }
        return []
    }
}
