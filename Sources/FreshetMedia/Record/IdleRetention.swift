import FreshetCore
import Synchronization

/// Applies the retention of a recording that is not running, such as that of a channel which nobody watches.
///
/// It only reads the index, so a recorder may start at any time.
package final class IdleRetention: Sendable {
    private let options: Recorder.Options
    private let retention = Mutex<RecordingRetention?>(nil)

    /// `nil` for a recording without retention.
    package init?(_ options: Recorder.Options) {
        guard options.retention.isSet else { return nil }
        self.options = options
    }

    /// Deletes what is over the limits now, and returns the lines for the user. It may wait for the disk.
    package func apply() -> [String] {
        retention.withLock { retention in
            if retention == nil {
                guard options.fileRule.allows(options.indexPath, for: .input) else { return [] }
                // Nobody has checked that the index is this recording's.
                let earlier = EarlierFiles(options)
                let listed = earlier.listed(ownNamesOnly: true) { _ in }
                let cutShort = earlier.marked(beside: listed).filter { $0.mark.milliseconds == nil }
                retention = RecordingRetention(
                    options, in: earlier.folder, former: earlier.formerIndexes(),
                    listed: listed + cutShort.map(\.file))
            }
            retention?.apply()
            defer { retention?.notices = [] }
            return retention?.notices ?? []
        }
    }
}
