internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Glibc

/// Finds out whether a backup file can be played, before it is needed and whenever the file changes.
struct BackupCheck {
    private struct Finding {
        /// The file's inode, size and time of change.
        var version: [Int]?
        var problem: String?
    }

    private static let interval = Nanoseconds.seconds(5)
    private static let pollInterval = Nanoseconds.milliseconds(250)

    private(set) var deadline = Instant.zero
    private let options: MediaInput.Options
    private var finding = Finding()
    private var job: BackgroundJob<Finding>?

    init(_ options: MediaInput.Options) { self.options = options }

    var problem: String? { finding.problem }

    /// Looks at the file on another thread when that is due, and reports a new problem.
    mutating func advance(context: inout StageContext) {
        guard context.now >= deadline else { return }
        deadline = context.now + Self.pollInterval
        job =
            job
            ?? BackgroundJob(name: "freshet-check") { [options, finding] in
                Self.check(options, after: finding)
            }
        guard let next = job?.result else { return }
        if next.problem != problem {
            context.report(
                .notice(
                    next.problem.map { "cannot play the backup: \($0)" } ?? "the backup can be played again"))
        }
        finding = next
        job = nil
        deadline = context.now + Self.interval
    }

    private static func check(_ options: MediaInput.Options, after former: Finding) -> Finding {
        var status = stat()
        let exists = stat(options.location, &status) == 0
        // Opening a pipe or a device would disturb it.
        if exists, [S_IFIFO, S_IFCHR].contains(status.st_mode & S_IFMT) { return Finding() }
        let version =
            exists
            ? [
                Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec,
                status.st_ctim.tv_nsec,
            ] : nil
        if exists, version == former.version { return former }
        do throws(StageError) {
            try options.checkFile()
            // A list may lead to a server.
            if MediaInput.isMediaFile(options.location) { _ = try MediaInput(options) }
        } catch { return Finding(version: version, problem: error.message) }
        return Finding(version: version)
    }
}
