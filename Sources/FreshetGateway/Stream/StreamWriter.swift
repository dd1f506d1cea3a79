package import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Puts the packets of one run of a pipeline on a ``StreamBoard``, and measures them. It never waits for a client.
package struct StreamWriter: ~Copyable {
    private let board: StreamBoard
    private var feed: StreamFeed?
    private var dates = PacketDates()
    /// The second that is being measured, and the mean rate in kilobits a second.
    private var second: (start: Instant, byteCount: Int)?
    private var kilobits = 0
    private let historyDemand: HistoryDemand.Share?
    /// When the last GOP of the backup began.
    private var backupGOPStart = Int64.min

    /// A writer to `board`. An encoder knows the `peakVideoRate` that it allows.
    package init(to board: StreamBoard, peakVideoRate: Int? = nil) {
        self.board = board
        historyDemand = board.policy?.historyDemand.map(HistoryDemand.Share.init)
        if let peakVideoRate { board.peakVideoRate.store(peakVideoRate, ordering: .relaxed) }
    }

    /// Takes all of `input`, and counts it in `context`. The caller wakes the clients.
    package mutating func write(_ input: inout PacketBatch, context: inout StageContext) {
        while let packet = input.popFirst() {
            if feed == nil { feed = board.feed(first: packet) }
            let arrival = packet.info.liveArrival(isReceived: context.shared.isReceivedLive, now: context.now)
            if board.isWithholding.load(ordering: .relaxed) {
                board.endWithholding(ifBefore: arrival, now: context.now)
            }
            feed?.take(packet, at: dates.date(arrival: arrival, epoch: packet.info.epoch, now: context.now))
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
        context.counters[.continuityErrors] = feed?.missingCount ?? 0
        board.missingCount.store(context.counters[.continuityErrors], ordering: .relaxed)
        board.byteCount.store(context.counters[.bytesIn], ordering: .relaxed)
        board.peakVideoRate.max(feed?.peakRate.bitsPerSecond ?? 0, ordering: .relaxed)
        board.notePackets(at: context.now)
        measure(
            byteCount: context.counters[.bytesIn], isOnBackup: context.shared.isOnBackup, now: context.now)
    }

    /// Ends the stream for good. Its clients get the rest.
    package func close() {
        board.setOpen(false)
        board.source.withLock { $0?.ring }?.close()
        board.wakeClients()
        board.statusSignal.raise()
    }

    private mutating func measure(byteCount: Int, isOnBackup: Bool, now: Instant) {
        guard let (start, former) = second else { return second = (now, byteCount) }
        guard now - start >= .seconds(1) else { return }
        if let gops = feed?.gops {
            if isOnBackup { backupGOPStart = gops.start }
            let isOfSource = gops.start - gops.last - gops.earlier > backupGOPStart
            board.gopMilliseconds.store(
                isOfSource ? Int(min(gops.earlier, gops.last) / 1000) : 0, ordering: .relaxed)
        }
        let sample = (byteCount - former) * 8_000 / Int((now - start).count / 1_000)
        second = (now, byteCount)
        kilobits = kilobits == 0 ? sample : kilobits + (sample - kilobits) / 4
        historyDemand?.update(kilobits: kilobits)
        // Each change is a message to every page.
        let shown = board.kilobits.load(ordering: .relaxed)
        if abs(kilobits - shown) * 8 > shown { board.kilobits.store(kilobits, ordering: .relaxed) }
    }
}
