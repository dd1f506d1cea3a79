internal import FreshetCore
internal import FreshetMedia
internal import Synchronization

/// `channel-serve`: gives the stream to the HTTP clients of a channel of `freshet serve`.
struct ChannelServeStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "channel-serve",
            summary: "gives the stream to the HTTP clients of a channel of freshet serve",
            takes: [.transportStream, .bytes], gives: .none,
            parameters: [
                StageParameter(
                    "rendition", .text, default: "", "the entry of scale's renditions that the stream is")
            ], mayRunLate: true,
            example: "multicast-receive url=rtp://239.77.1.1:5004 ! reorder ! depacketize ! channel-serve")
    }

    private let board: StreamBoard
    private var feed: StreamFeed?
    /// The second that is being measured, and the mean rate in kilobits a second.
    private var second: (start: Instant, byteCount: Int)?
    private var kilobits = 0
    /// When the last GOP of the backup began.
    private var backupGOPStart = Int64.min

    init(arguments: StageArguments) throws(StageError) {
        guard let host = RunHost.current else {
            throw .usage("channel-serve works only in a channel of freshet serve; use http-serve here")
        }
        let name = arguments.text("rendition")
        let plan = name.isEmpty ? nil : try RenditionPlan(name)
        board = plan.map { host.board.makeBoard(of: $0.rendition) } ?? host.board
        if let plan { board.peakVideoRate.store(plan.bitRate, ordering: .relaxed) }
    }

    /// Takes everything that comes, whatever clients do.
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if input.isEmpty { return }
        while let packet = input.popFirst() {
            if feed == nil { feed = board.feed(first: packet) }
            feed?.take(packet)
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
        context.counters[.continuityErrors] = feed?.missingCount ?? 0
        context.needsLowDelay = board.pageCount.load(ordering: .relaxed) > 0
        board.notePackets(at: context.now)
        board.wakeClients()
        measure(context.counters[.bytesIn], isOnBackup: context.shared.isOnBackup, now: context.now)
    }

    private mutating func measure(_ total: Int, isOnBackup: Bool, now: Instant) {
        guard let (start, former) = second else { return second = (now, total) }
        guard now - start >= .seconds(1) else { return }
        board.peakVideoRate.max(feed?.peakRate.bitsPerSecond ?? 0, ordering: .relaxed)
        if let gops = feed?.gops {
            if isOnBackup { backupGOPStart = gops.start }
            let isOfSource = gops.start - gops.last - gops.earlier > backupGOPStart
            board.gopMilliseconds.store(
                isOfSource ? Int(min(gops.earlier, gops.last) / 1000) : 0, ordering: .relaxed)
        }
        let sample = (total - former) * 8_000 / Int((now - start).count / 1_000)
        (second, kilobits) = ((now, total), kilobits == 0 ? sample : kilobits + (sample - kilobits) / 4)
        // Each change is a message to every page.
        let shown = board.kilobits.load(ordering: .relaxed)
        if abs(kilobits - shown) * 8 > shown { board.kilobits.store(kilobits, ordering: .relaxed) }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(ChannelServeStage.self, in: $0) }
