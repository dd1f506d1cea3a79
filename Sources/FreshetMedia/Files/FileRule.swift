package import FreshetCore
import Synchronization

/// Which files a run may use. Code that opens, creates or deletes a file calls ``check(_:for:name:)`` just before.
///
/// A command may use any file. A channel replaces or continues only its own files. A channel of the API is also
/// confined to the ``FileLimits`` in force.
package struct FileRule: Sendable {
    /// What a path is used for.
    package enum Use: Sendable {
        /// Media, a playlist or a CA file that is read.
        case input
        /// A key, secret or token file that is read.
        case key
        /// A file that is created, written or deleted.
        case output
        /// A folder that is created or written to.
        case folder
    }

    /// What the rules of one service's channels share.
    package final class Shared: Sendable {
        fileprivate let limits = Mutex(FileLimits(folders: []))
        /// The channel that last wrote each index, by its resolved path.
        fileprivate let indexWriters = Mutex<[String: String]>([:])

        /// For each channel: its last recording without an index, and the files that this has completed.
        fileprivate let unlisted = Mutex<[String: (name: String, files: [RecordedFile])]>([:])

        fileprivate let channels = Mutex<Set<String>>([])

        /// Allows the API no files.
        package init() {}

        /// Applies `limits` to every file that is opened from now on, also by channels that are running.
        package func apply(_ limits: FileLimits) { self.limits.withLock { $0 = limits } }

        /// Notes the `names` of the service's channels.
        package func setChannels(_ names: [String]) { channels.withLock { $0 = Set(names) } }
    }

    /// So many files of a recording without an index are remembered.
    private static let unlistedLimit = 10_000

    /// The rule of a command.
    package static let unrestricted = FileRule()

    /// The channel's name; `nil` for a command.
    package private(set) var channel: String?
    /// True for a channel of the API.
    package private(set) var isConfined = false
    private var shared: Shared?
    private var grantedKeys: Set<String> = []

    private init() {}

    /// The rule of `channel`. If it `isConfined`, the only secrets that it may read are `grantedKeys`, as keys.
    package init(channel: String, of shared: Shared, isConfined: Bool, grantedKeys: Set<String> = []) {
        self.channel = channel
        self.shared = shared
        self.isConfined = isConfined
        self.grantedKeys = grantedKeys
    }

    /// Throws unless `path` may be used now. The message calls it `name`, if given.
    ///
    /// A refused input is wrong usage, so a playlist does not skip it. A refused output is a failure.
    package func check(_ path: String, for use: Use, name: String? = nil) throws(StageError) {
        guard isConfined, let limits = shared?.limits.withLock({ $0 }) else { return }
        let kind: StageError.Kind = use == .input || use == .key ? .usage : .failure
        guard limits.contains(path) else {
            throw StageError(kind, "\(name ?? path) leads out of \(limits.name), so it is not used")
        }
        if use == .key, grantedKeys.contains(path) { return }
        if limits.isSecret(path, isFolder: use == .folder) {
            throw StageError(kind, "\(name ?? path) is private to the service, so the API cannot use it")
        }
    }

    /// True when `path` may be used now.
    package func allows(_ path: String, for use: Use) -> Bool { (try? check(path, for: use)) != nil }

    /// True when the service has a channel called `name`.
    func isChannel(_ name: String) -> Bool { shared?.channels.withLock { $0.contains(name) } ?? false }

    /// Notes that this channel writes the index at `path`.
    func noteIndex(_ path: String) { shared?.indexWriters.withLock { $0[path] = channel } }

    /// True when this channel was the last to write the index at `path` since the service started.
    func hasWrittenIndex(_ path: String) -> Bool {
        shared?.indexWriters.withLock { $0[path] == channel } ?? false
    }

    /// Remembers a `file` of the recording `name`, so that a retention which is set later can free its space.
    func noteUnlisted(_ file: RecordedFile, of name: String) {
        guard let channel else { return }
        shared?.unlisted.withLock { all in
            if all[channel]?.name != name { all[channel] = (name, []) }
            if all[channel]?.files.count ?? 0 < Self.unlistedLimit { all[channel]?.files.append(file) }
        }
    }

    /// The files that were noted for the recording `name` since the service started, the oldest first.
    func unlistedFiles(of name: String) -> [RecordedFile] {
        let noted = shared?.unlisted.withLock { $0[channel ?? ""] }
        return noted?.name == name ? noted?.files ?? [] : []
    }
}
