import FreshetCore
import FreshetMedia
import FreshetNet

/// The folders in which a service's channels have their own recordings for `rewind`.
struct RewindFolders {
    private static let expiryMilliseconds: Int64 = 5000
    private static let warningInterval = Nanoseconds.seconds(3600)
    /// Those of all services of this user begin with it.
    private static var prefix: String { ControlCertificate.stateDirectory + "/rewind." }

    private let path: String
    private let retention = RewindRetention(prefix: Self.prefix)
    private var expiry: BackgroundJob<RewindRetention.Outcome>?
    /// On the clock of ``RecordingClock/now``.
    private var expiryDeadline: Int64 = 0
    private var appliedLimits: [RewindFolder: RetentionLimits] = [:]
    private var hasSegments = true
    private var warningDeadline = Instant.zero

    /// Those of the service that has `statePath` as its default state file. They have the same digest in their name.
    init(statePath: String) { path = Self.prefix + (statePath.split(separator: ".").dropLast().last ?? "") }

    func folder(of channel: String) -> RewindFolder { RewindFolder(path: "\(path)/\(channel)") }

    /// Has old segments deleted on a thread of its own, and logs what has come of that. The channels with `rewind` have
    /// `limits`. Without any, it ends with the last segment.
    mutating func advance(
        to now: Instant, limits: [(channel: String, limits: RetentionLimits)], log: ServiceLog
    ) {
        guard expiry?.isDone != false else { return }
        if let outcome = expiry.take()?.result { report(outcome, at: now, to: log) }
        let byFolder = Dictionary(limits.map { (folder(of: $0.channel), $0.limits) }) { first, _ in first }
        let time = RecordingClock.read().now
        guard byFolder != appliedLimits || time >= expiryDeadline && (hasSegments || !limits.isEmpty) else {
            return
        }
        appliedLimits = byFolder
        expiryDeadline = time + Self.expiryMilliseconds
        expiry = BackgroundJob(name: "freshet-expire") { [retention] in retention.apply(byFolder) }
    }

    private mutating func report(_ outcome: RewindRetention.Outcome, at now: Instant, to log: ServiceLog) {
        hasSegments = outcome.hasSegments
        for (folder, text) in outcome.notices {
            let name = String(folder.path.split(separator: "/").last ?? "")
            let isOwn = folder == self.folder(of: name)
            log.write(.warning, isOwn ? text : "\(folder.path): \(text)", channel: isOwn ? name : nil)
        }
        guard outcome.lacksSpace, now >= warningDeadline else { return }
        warningDeadline = now + Self.warningInterval
        log.write(
            .warning,
            "the disk of \(path) is nearly full, so the oldest segments for rewind are deleted early; "
                + "shorten rewind, or give the channel a record on a larger disk")
    }
}
