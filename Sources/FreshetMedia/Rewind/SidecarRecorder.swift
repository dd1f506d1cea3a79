import FreshetCore
import FreshetThreads

/// The part of a channel's recorder that finds the entries of sidecars, and their protection. It never waits.
///
/// The times of a segment are on one clock. After a step they go on as before, until the next segment begins.
struct SidecarRecorder {
    /// It looks for a step of the clock when the time has changed by so many milliseconds.
    private static let checkInterval: Int64 = 500

    private let index: RewindIndex
    private let writesSidecars: Bool
    private let rule: FileRule
    private var builder = SidecarBuilder(continues: false)
    private var wallTime: Int64 = 0
    private var checkTime: Int64 = 0
    /// The ``RecordingClock/offset`` now, and when the segment began.
    private var clockOffset: Int64
    private var segmentOffset: Int64
    /// When the present packet has reached the channel, and the earliest of its entry.
    private var arrival = Instant.zero
    private var earliestArrival = Instant.distantFuture
    private var dates = PacketDates()
    /// How many milliseconds ago the present packet has its date.
    private var age: Int64 = 0

    /// A recorder for `index`. Unless it `writesSidecars`, it only marks each complete segment.
    init(for index: RewindIndex, writesSidecars: Bool, rule: FileRule) {
        self.index = index
        self.writesSidecars = writesSidecars
        self.rule = rule
        clockOffset = RecordingClock.read().offset
        segmentOffset = clockOffset
    }

    /// True when the segment is to end, since the clock has been set.
    var hasClockStepped: Bool { clockOffset != segmentOffset }

    /// The writer for the next segment.
    mutating func beginSegment() -> SidecarWriter {
        if exchange(&segmentOffset, with: clockOffset) != clockOffset { builder.restartTimes() }
        return SidecarWriter(for: index, isWanted: writesSidecars, rule: rule)
    }

    /// The next TS packets are those of `packet`.
    mutating func begin(_ packet: borrowing Packet, now: Instant) {
        arrival = packet.info.liveArrival(isReceived: index.isReceivedLive, now: now)
        age = (now - dates.date(arrival: arrival, epoch: packet.info.epoch, now: now)).count / 1_000_000
        wallTime = WallClock.milliseconds
        guard abs(wallTime - checkTime) >= Self.checkInterval else { return }
        let clock = RecordingClock.read()
        wallTime = clock.wall
        checkTime = clock.wall
        clockOffset = clock.offset
    }

    /// Takes the TS `packet` at `offset` of `file`, which `cutter` has just seen.
    mutating func take(
        _ packet: UnsafeRawBufferPointer, at offset: Int64, of file: QueuedFile, cutter: StreamCutter
    ) {
        let time = wallTime - age - clockOffset + segmentOffset
        if let entry = builder.take(packet, at: offset, time: time, cutter: cutter) { add(entry, to: file) }
        earliestArrival = min(earliestArrival, arrival)
    }

    mutating func end(_ file: QueuedFile) {
        if let entry = builder.end(at: file.byteCount) { add(entry, to: file) }
    }

    mutating func interrupt() { builder.interrupt() }

    private mutating func add(_ entry: SidecarEntry, to file: QueuedFile) {
        var entry = entry
        let start = exchange(&earliestArrival, with: .distantFuture)
        if start >= index.openSince { entry.flags.insert(.open) }
        if start >= index.backupSince { entry.flags.insert(.backup) }
        file.target.sidecar?.add(entry)
    }
}
