import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet

/// Keeps a channel's ``RewindIndex`` in step with its definition and with the disk, also while the channel does not run.
struct ChannelRewind {
    private static let scanInterval = Nanoseconds.seconds(5)

    let index: RewindIndex
    /// The stage that the index follows, as text, and whether its files are confined.
    private var followed = (stage: "", isConfined: false)
    /// Those of the channel's own recording; `nil` without `rewind`.
    private(set) var limits: RetentionLimits?
    private var scanner: RewindScanner?
    private var scan: BackgroundJob<Void>?
    private var scanDeadline = Instant.zero

    /// That of the channel with `definition`, whose notices go to `board`.
    init(_ definition: ChannelDefinition, board: StreamBoard, _ resources: ChannelResources) {
        let folder = resources.rewindFolders.folder(of: definition.name)
        index = RewindIndex(channel: definition.name, folder: folder) { board.post(notice: $0) }
        follow(definition, files: resources.files)
    }

    mutating func follow(_ definition: ChannelDefinition, files: FileRule.Shared) {
        index.hiddenBefore = definition.rewindStart?.milliseconds ?? 0
        index.isReceivedLive = definition.plan.has(.receivesDatagrams)
        let stage = definition.plan.rewindStage
        limits =
            stage == nil || definition.refusal != nil
            ? nil : RetentionLimits(age: definition.plan.rewindWindow)
        let next = (stage.map { PipelineDiagram.text([$0]) } ?? "", definition.isConfined)
        guard exchange(&followed, with: next) != next else { return }
        var record = stage.flatMap { $0.has(.records) ? try? RecordStage.options($0.arguments) : nil }
        record?.fileRule = definition.fileRule(of: files)
        scanner = index.follow(record, window: definition.plan.rewindWindow)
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
