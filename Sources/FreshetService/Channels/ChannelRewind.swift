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
