import FreshetCore
import Glibc

/// Runs a ``RecordingRetention`` for each ``RewindFolder`` of this user, also for those that no channel has any more. It
/// waits for the disk, and is for one thread at a time.
package final class RewindRetention: @unchecked Sendable {
    // Safe to share: its owner lets one call end before the next begins.
    /// What a call has found.
    package struct Outcome: Sendable {
        /// Some folder still has segments.
        package var hasSegments = false
        /// Segments were deleted early, because their disk is nearly full.
        package var lacksSpace = false
        /// The lines for the operator.
        package var notices: [(folder: RewindFolder, text: String)] = []
    }

    private struct State {
        /// As the channel has them, or else as the folder has saved them.
        let limits: RetentionLimits
        var retention: RecordingRetention
        var hasFailedToSave = false
    }

    private let prefix: String
    private var states: [RewindFolder: State] = [:]
    /// The steady time at which the last call has begun.
    private var lastTime: Int64 = 0

    /// Retention of the folders that lie one level below the paths that begin with `prefix`.
    package init(prefix: String) { self.prefix = prefix }

    /// Deletes the segments that are too old, and the oldest others while their disk is nearly full. The folders of this
    /// service's channels have `limits`.
    package func apply(_ limits: [RewindFolder: RetentionLimits]) -> Outcome {
        var former = exchange(&states, with: [:])
        var outcome = Outcome()
        let time = RecordingClock.read().now
        defer { lastTime = time }
        let found = Set(Glob.paths(matching: Glob.literal(prefix) + "*/*").map(RewindFolder.init(path:)))
        // A channel whose folder was deleted makes it again, and its retention goes on.
        for folder in found.union(former.keys.filter { limits[$0] != nil }) {
            let paths = folder.segmentPaths
            if !paths.isEmpty { outcome.hasSegments = true }
            let own = limits[folder]
            guard let limits = own ?? folder.savedAge.map(RetentionLimits.init(age:)) else {
                continue
            }
            var state = former.removeValue(forKey: folder)
            if state?.limits != limits {
                let retention = RecordingRetention(
                    limits, folder: folder.path + "/", earlier: completeFiles(at: paths))
                state = State(limits: limits, retention: retention)
            }
            guard var state = state.take() else { continue }
            update(&state, of: folder, paths: paths, savesAge: own != nil && found.contains(folder))
            states[folder] = state
        }
        while let folder = oldestOnFullDisk {
            states[folder]?.retention.deleteOldest()
            outcome.lacksSpace = true
        }
        for (folder, state) in states where !state.retention.notices.isEmpty {
            outcome.notices += state.retention.notices.map { (folder, $0) }
            states[folder]?.retention.notices = []
        }
        return outcome
    }

    private func update(_ state: inout State, of folder: RewindFolder, paths: [String], savesAge: Bool) {
        let known = state.retention.paths
        state.retention.forget(known.subtracting(paths))
        for file in completeFiles(at: paths.filter { !known.contains($0) }) {
            state.retention.add(file, since: lastTime)
        }
        state.retention.apply()
        guard savesAge else { return }
        do { try folder.save(age: state.limits.age) } catch {
            if !exchange(&state.hasFailedToSave, with: true) { state.retention.notices.append(error.message) }
        }
    }

    /// The newest file may be empty and not yet locked.
    private func completeFiles(at paths: [String]) -> [RecordedFile] {
        paths.compactMap { path in
            guard !WriterLock.isHeld(path: path), let size = stat.of(path)?.st_size,
                size > 0 || path != paths.last
            else { return nil }
            return RecordedFile(path: path, byteCount: Int64(size), duration: .zero)
        }
    }

    /// The folder that has the oldest segment, of those whose disk is nearly full.
    private var oldestOnFullDisk: RewindFolder? {
        let times = states.compactMapValues(\.retention.oldestTime).filter(\.key.isNearlyFull)
        return times.min { $0.value < $1.value }?.key
    }
}
