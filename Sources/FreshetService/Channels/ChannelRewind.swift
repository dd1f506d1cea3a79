import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet

/// Keeps a channel's ``RewindIndex`` in step with its definition and with the disk, also while the channel does not run.
struct ChannelRewind {
    private static let scanInterval = Nanoseconds.seconds(5)

    let index: RewindIndex
    /// Where the channel has its own recording.
    let folder: RewindFolder
    /// The stage that the index follows, as text, and whether its files are confined.
    private var followed = (stage: "", isConfined: false)
    private var scanner: RewindScanner?
    private var scan: BackgroundJob<Void>?
    private var scanDeadline = Instant.zero

    /// That of the channel with `definition`, whose notices go to `board`.
    init(_ definition: ChannelDefinition, board: StreamBoard, _ resources: ChannelResources) {
        index = RewindIndex(channel: definition.name) { board.post(notice: $0) }
        folder = resources.rewindFolders.folder(of: definition.name)
        follow(definition, files: resources.files)
    }

    mutating func follow(_ definition: ChannelDefinition, files: FileRule.Shared) {
        index.hide(before: definition.rewindStart?.milliseconds ?? 0)
        let stage = definition.plan.rewindStage
        let next = (stage.map { PipelineDiagram.text([$0]) } ?? "", definition.isConfined)
        guard exchange(&followed, with: next) != next else { return }
        let window = definition.plan.rewindWindow
        var recording = stage.map { _ in folder.recording(window: window) }
        if let stage, stage.has(.records) {
            recording = try? RecordStage.options(stage.arguments)
            recording?.fileRule = definition.fileRule(of: files)
        }
        scanner = index.follow(recording, window: window)
        scan = nil
        scanDeadline = .zero
        advance(to: MonotonicClock.now)
    }

    /// Begins a look at the disk on a thread of its own, if one is due.
    mutating func advance(to now: Instant) {
        guard let scanner, now >= scanDeadline, scan?.isDone != false else { return }
        scanDeadline = now + Self.scanInterval
        scan = BackgroundJob(name: "freshet-scan") { while scanner.advance() {} }
    }
}

/// The folders in which a service's channels have their own recordings for `rewind`.
struct RewindFolders {
    private static let expiryInterval = Nanoseconds.seconds(5)
    private static let warningInterval = Nanoseconds.seconds(3600)
    /// Those of all services of this user begin with it.
    private static var prefix: String { ControlCertificate.stateDirectory + "/rewind." }

    private let path: String
    private var expiry: BackgroundJob<Bool>?
    private var expiryDeadline = Instant.zero
    private var warningDeadline = Instant.zero

    /// Those of the service that has `statePath` as its default state file. They have the same digest in their name.
    init(statePath: String) { path = Self.prefix + (statePath.split(separator: ".").dropLast().last ?? "") }

    func folder(of channel: String) -> RewindFolder { RewindFolder(path: "\(path)/\(channel)") }

    /// Has old segments deleted on a thread of its own, and returns a warning of the last round.
    mutating func advance(to now: Instant) -> String? {
        guard now >= expiryDeadline, expiry?.isDone != false else { return nil }
        expiryDeadline = now + Self.expiryInterval
        let lacksSpace = expiry?.result == true
        expiry = BackgroundJob(name: "freshet-expire") { RewindFolder.expireAll(below: Self.prefix) }
        guard lacksSpace, now >= warningDeadline else { return nil }
        warningDeadline = now + Self.warningInterval
        return "the disk of \(path) is nearly full, so the oldest segments for rewind are deleted early; "
            + "shorten rewind, or give the channel a record on a larger disk"
    }
}
