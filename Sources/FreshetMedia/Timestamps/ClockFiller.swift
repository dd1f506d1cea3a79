import FreshetCore
import FreshetWire

/// Puts PCRs into a variable-rate transport stream from libavformat, which writes one only where a picture (or, without
/// video, an audio frame) begins: too few below 25 pictures a second. It also repeats the tables while no frame comes.
///
/// The decoding time of a video or audio frame says when it is to leave: the muxer's delay before. So where a frame
/// begins that leaves more than `interval` after the last PCR, packets with nothing but a PCR go in front of it, evenly,
/// one each interval at least. A picture then leaves within one interval of its time, however long the next one takes to
/// come, and nothing is held back. The ``Splicer`` sets the continuity counters.
struct ClockFiller {
    /// The longest gap that is filled.
    static let longestGapMicroseconds: Int64 = 600_000_000
    /// The most PCRs in one gap, which bounds the memory at a short interval.
    private static let countLimit: Int64 = 100_000
    /// ETSI TR 101 290 allows 0.5 s between two PATs.
    private static let tableInterval = MediaTime.ticksPerSecond / 4

    /// Ticks of 27 MHz between two PCRs, at most.
    private let interval: Int64
    private let delay: Int64
    private var playedPIDs: [UInt16] = []
    private var clockPID: UInt16?
    private var tables = ProgramReader()
    /// The last PCR, its own or the muxer's, and the one at which the tables came last.
    private var last: Int64?
    private var lastTables: Int64?

    /// A filler for a muxer whose PCRs run `delayMicroseconds` ahead of decoding.
    init(intervalMicroseconds: Int64, delayMicroseconds: Int64) {
        interval = intervalMicroseconds * 27
        delay = delayMicroseconds * 27
    }

    /// What follows has a new PMT, with video and audio on `playedPIDs`.
    mutating func beginProgram(playedPIDs: [UInt16]) { self.playedPIDs = playedPIDs }

    /// The packets to put in front of the muxer's next one, which is `bytes` and has the header `packet`.
    mutating func packets(before packet: TSPacket, bytes: RawSpan) -> [UInt8] {
        if tables.wants(packet) {
            var named = clockPID
            tables.take(packet, bytes: bytes) { named = $0.clockPID }
            clockPID = named
            lastTables = last
        }
        guard let clockPID, let leaving = departure(of: packet, bytes: bytes) else { return [] }
        let hasClock = packet.flags.contains(.hasClockReference)
        guard let start = last else {
            last = leaving
            // Audio may begin long before the video, which has the clock.
            return hasClock ? [] : ClockReference.packet(pid: clockPID, ticks: leaving)
        }
        let duration = ClockReference.step(from: start, to: leaving)
        guard duration > 0 else { return [] }
        let count = min((duration - 1) / interval, ClockFiller.countLimit)
        var added: [UInt8] = []
        for index in 0..<count {
            let next = (start + duration * (index + 1) / (count + 1)) % ClockReference.modulus
            added += ClockReference.packet(pid: clockPID, ticks: next)
            last = next
            lastTables = lastTables ?? start
            guard ClockReference.step(from: lastTables ?? start, to: next) >= ClockFiller.tableInterval else {
                continue
            }
            added += tables.tables
            lastTables = next
        }
        if hasClock { last = leaving }
        return added
    }

    /// When `packet` is to leave, where it says so: by its PCR, or by the header of the frame that it begins.
    private func departure(of packet: TSPacket, bytes: RawSpan) -> Int64? {
        if packet.flags.contains(.hasClockReference) { return packet.clockReference }
        guard packet.flags.contains(.startsUnit), playedPIDs.contains(packet.pid),
            let header = PESHeader(parsing: bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)),
            let time = header.decodingTime ?? header.presentationTime
        else { return nil }
        return (time * 300 - delay + ClockReference.modulus) % ClockReference.modulus
    }
}
