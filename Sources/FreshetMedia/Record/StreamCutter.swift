import FreshetCore
import FreshetWire

/// Finds where a transport stream can be cut so that what follows plays alone: in front of the packet that
/// begins a keyframe of the main program's video (of its first audio where it has no video).
public struct StreamCutter {
    /// How long a part waits for a keyframe. Video with intra refresh may have none.
    static let keyframeTimeoutMicroseconds: Int64 = 30_000_000

    /// Microseconds of stream that went by; `nil` before any clock has run.
    package var playedMicroseconds: Int64? { played.ticks.map { $0 * 100 / 9 } }
    /// The last PAT and PMT: what a new file begins with.
    public var tables: [UInt8] { finder.reader.tables }
    /// The last packet was of the track that has the keyframes. Those that only continue it need not be shown.
    package var isInFrame: Bool { lastPID == finder.pid }
    /// The type of that track in the PMT.
    var streamType: UInt8 { finder.streamType }
    /// True when a part also ends where no keyframe is to be expected.
    var alwaysEnds = false
    /// True when it looks at every frame, for ``isAtKeyframe``.
    var findsKeyframes = false
    /// The last packet has begun a keyframe. Without ``findsKeyframes``, that is known only while a cut is due.
    private(set) var isAtKeyframe = false
    private var lastPID: UInt16?
    private let length: Int64
    private var finder = KeyframeFinder()
    private var played = PlayedTime()
    /// How much was played before the last cut, in 90 kHz ticks.
    private var cutTicks: Int64 = 0
    /// How much was played when an earlier cut was requested.
    private var requestTicks: Int64?

    /// A cutter of parts of at least `lengthMicroseconds`; `nil` for one that only tells how much is played.
    public init(lengthMicroseconds: Int64?) { length = lengthMicroseconds.map { $0 * 9 / 100 } ?? .max }

    /// Looks at the next packet; true when a new part begins with it.
    public mutating func cutsBefore(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let packet = TSPacket(parsing: bytes.bytes)
        lastPID = packet?.pid
        isAtKeyframe = false
        guard let packet else { return false }
        let header = finder.take(packet, bytes: bytes.bytes)
        if let header, let time = header.time {
            played.take(frameTime: time, of: packet.pid, mayHavePaused: finder.mayHavePaused)
            let isDue = overdueTicks >= 0
            guard isDue || findsKeyframes else { return false }
            isAtKeyframe = finder.isKeyframe(packet, bytes: bytes.bytes, header: header)
            let hasTimedOut = alwaysEnds && overdueTicks >= StreamCutter.keyframeTimeoutMicroseconds * 9 / 100
            guard isDue, hasTimedOut || isAtKeyframe else { return false }
        } else {
            if packet.flags.contains(.hasClockReference) {
                played.take(otherTime: packet.clockReference / 300, of: packet.pid, isReference: true)
            } else if let time = PESHeader(leniently: packet, bytes: bytes.bytes)?.time {
                played.take(otherTime: time, of: packet.pid, isReference: false)
            }
            guard alwaysEnds, played.isLeadingStopped, overdueTicks >= 0 else { return false }
        }
        noteCut()
        return true
    }

    private var overdueTicks: Int64 {
        let ticks = played.ticks ?? 0
        return requestTicks.map { max(0, ticks - $0) } ?? ticks - cutTicks - length
    }

    /// Makes a cut due now, whatever the part's length.
    mutating func requestCut() { if overdueTicks < 0 { requestTicks = played.ticks ?? 0 } }

    /// A new part begins here.
    mutating func noteCut() {
        cutTicks = played.ticks ?? 0
        requestTicks = nil
    }

    /// Packets have come for a further `duration` of the wall clock, which counts where the stream has no clock.
    mutating func noteArrival(after duration: Nanoseconds) {
        played.take(wallClockStep: duration.count * 9 / 100_000)
    }

    /// Ends the part at an outage, which does not count as played.
    mutating func cutAtOutage() {
        noteCut()
        played.interrupt()
    }
}
