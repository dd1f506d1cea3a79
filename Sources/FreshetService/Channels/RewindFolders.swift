import FreshetCore
import FreshetMedia
import FreshetNet

/// The folders in which a service's channels have their own recordings for `rewind`.
struct RewindFolders {
    private static let expiryInterval = Nanoseconds.seconds(5)
    private static let warningInterval = Nanoseconds.seconds(3600)
    /// Those of all services of this user begin with it.
    private static var prefix: String { ControlCertificate.stateDirectory + "/rewind." }

    private let path: String
    private var expiry: BackgroundJob<(hasSegments: Bool, lacksSpace: Bool)>?
    private var expiryDeadline = Instant.zero
    private var warningDeadline = Instant.zero

    /// Those of the service that has `statePath` as its default state file. They have the same digest in their name.
    init(statePath: String) { path = Self.prefix + (statePath.split(separator: ".").dropLast().last ?? "") }

    func folder(of channel: String) -> RewindFolder { RewindFolder(path: "\(path)/\(channel)") }

    /// Has old segments deleted on a thread of its own, and returns a warning of the last round. Unless a channel
    /// `isRecording` there, that ends with the last segment.
    mutating func advance(to now: Instant, isRecording: Bool) -> String? {
        guard now >= expiryDeadline, expiry?.isDone != false else { return nil }
        guard isRecording || expiry?.result?.hasSegments != false else { return nil }
        expiryDeadline = now + Self.expiryInterval
        let lacksSpace = expiry?.result?.lacksSpace == true
        expiry = BackgroundJob(name: "freshet-expire") { RewindFolder.expireAll(below: Self.prefix) }
        guard lacksSpace, now >= warningDeadline else { return nil }
        warningDeadline = now + Self.warningInterval
        return "the disk of \(path) is nearly full, so the oldest segments for rewind are deleted early; "
            + "shorten rewind, or give the channel a record on a larger disk"
    }
}
