import FreshetCore
import FreshetWire

/// Finds where a transport stream can be cut so that what follows plays alone: in front of the packet that
/// begins a keyframe of the first programme's video (of its first stream with frames where it has no video).
public struct StreamCutter {
    /// Microseconds of stream that went by, from the beginning to the last frame that has begun; `nil` before one has.
    package var playedMicroseconds: Int64? { latest == nil ? nil : playedTicks * 100 / 9 }
    /// The last PAT and PMT: what a new file begins with.
    public var tables: [UInt8] { finder.reader.tables }
    /// The last packet was of the track that has the keyframes. Those that only continue it need not be shown.
    package var isInFrame: Bool { lastPID == finder.pid }
    private var lastPID: UInt16?
    private let length: Int64
    private var finder = KeyframeFinder()
    /// The latest decoding time, and how much was played, in all and before the last cut, in 90 kHz ticks.
    private var latest: Int64?
    private var playedTicks: Int64 = 0
    private var cutTicks: Int64 = 0
    private var isAfterOutage = false
    /// A longer step than one of these, forwards or backwards, is a jump of the clock.
    private static let longestStep: Int64 = 10 * 90_000
    private static let longestStepBack: Int64 = 90_000
    private var clock = CounterUnwrapper(bitCount: ClockReference.timestampBitCount)

    /// A cutter of parts of at least `lengthMicroseconds`; `nil` for one that only tells how much is played.
    public init(lengthMicroseconds: Int64?) { length = lengthMicroseconds.map { $0 * 9 / 100 } ?? .max }

    /// Looks at the next packet; true when a new part begins with it.
    public mutating func cutsBefore(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let packet = TSPacket(parsing: bytes.bytes)
        lastPID = packet?.pid
        guard let packet, let header = finder.take(packet, bytes: bytes.bytes),
            let time = header.decodingTime ?? header.presentationTime
        else { return false }
        let now = clock.unwrap(UInt64(time))
        if isAfterOutage { (latest, isAfterOutage) = (now, false) }
        // What a clock jumps by was not played.
        let step = now - (latest ?? now)
        if (0...StreamCutter.longestStep).contains(step) { playedTicks += step }
        latest = step < -StreamCutter.longestStepBack ? now : max(latest ?? now, now)
        guard playedTicks - cutTicks >= length,
            finder.isKeyframe(packet, bytes: bytes.bytes, header: header)
        else { return false }
        cutTicks = playedTicks
        return true
    }

    /// Ends the part at an outage, which does not count as played.
    mutating func cutAtOutage() { (cutTicks, isAfterOutage) = (playedTicks, true) }
}
