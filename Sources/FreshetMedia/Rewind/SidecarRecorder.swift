import FreshetCore
import FreshetThreads

/// The part of a channel's recorder that finds the entries of sidecars, and their protection. It never waits.
struct SidecarRecorder {
    private let index: RewindIndex
    private let writesSidecars: Bool
    private let rule: FileRule
    private var builder = SidecarBuilder(continues: false)
    private var time: Int64 = 0
    /// When the present packet has reached the channel, and the earliest of its entry.
    private var arrival = Instant.zero
    private var earliestArrival = Instant.distantFuture

    /// A recorder for `index`. Unless it `writesSidecars`, it only marks each complete segment.
    init(for index: RewindIndex, writesSidecars: Bool, rule: FileRule) {
        self.index = index
        self.writesSidecars = writesSidecars
        self.rule = rule
    }

    func makeWriter() -> SidecarWriter { SidecarWriter(for: index, isWanted: writesSidecars, rule: rule) }

    /// The next TS packets are those of `packet`.
    mutating func begin(_ packet: borrowing Packet, now: Instant) {
        // A file is read far ahead, and counts as arriving when it is played.
        let isLive = packet.info.flags.delivery == .realTime && packet.info.arrival != .zero
        arrival = isLive ? packet.info.arrival : now
        time = WallClock.milliseconds
    }

    /// Takes the TS packet at `offset` of `file`, which `cutter` has just seen.
    mutating func take(at offset: Int64, of file: QueuedFile, cutter: StreamCutter) {
        if let entry = builder.take(at: offset, time: time, cutter: cutter) { add(entry, to: file) }
        earliestArrival = min(earliestArrival, arrival)
    }

    mutating func end(_ file: QueuedFile) {
        if let entry = builder.end(at: file.byteCount) { add(entry, to: file) }
    }

    mutating func interrupt() { builder.interrupt() }

    private mutating func add(_ entry: SidecarEntry, to file: QueuedFile) {
        var entry = entry
        if exchange(&earliestArrival, with: .distantFuture) >= index.openSince { entry.flags.insert(.open) }
        file.target.sidecar?.add(entry)
    }
}
