import CFFmpeg
import FreshetCore
import FreshetWire

/// The readers of the selected streams of a transport stream. A stream that a new PMT still lists keeps its reader.
struct ElementaryReaders {
    /// In the order of the PMTs.
    private(set) var all: [ElementaryReader] = []
    /// The codecs that were found by content, by PID.
    private(set) var probedCodecs: [UInt16: AVCodecID] = [:]
    private let isLive: Bool
    private var pause = StillPause()
    private var byPID: [UInt16: [ElementaryReader]] = [:]
    /// By the PID of the PCR.
    private var clocks: [UInt16: ProgramClock] = [:]
    /// Each PID and codec that was ever read. Its index is its reader's number, so a stream that returns has the same.
    private var numbered: [(pid: UInt16, codec: AVCodecID)] = []

    init(isLive: Bool) { self.isLive = isLive }

    /// Reads `selected` from now on, and probes `unidentified`. Returns the readers that have begun and ended by that.
    mutating func update(
        selected: [StreamListing.Stream], unidentified: [StreamListing.Stream], ready: inout [TrackFrame]
    ) throws(StageError) -> (added: [ElementaryReader], removed: [ElementaryReader]) {
        var removed = all
        var added: [ElementaryReader] = []
        let earlierClocks = clocks
        all = []
        clocks = [:]
        for stream in selected
            + unidentified.filter({ stream in !selected.contains { $0.index == stream.index } })
        {
            let kept = removed.firstIndex {
                $0.listed.pid == stream.pid && $0.listed.track.codec == stream.track.codec
                    && (stream.track.isVideo || $0.listed.track.identity == stream.track.identity)
            }.map { removed.remove(at: $0) }
            // The PCR of a single program may move to another PID.
            let only = earlierClocks.count == 1 && clocks.isEmpty ? earlierClocks.values.first : nil
            let clock = clocks[stream.clockPID] ?? earlierClocks[stream.clockPID] ?? only ?? ProgramClock()
            clocks[stream.clockPID] = clock
            let reader =
                if let kept { kept } else {
                    try ElementaryReader(stream, number: number(of: stream), clock: clock, isLive: isLive)
                }
            reader.clock = clock
            reader.isSelected = all.count < selected.count
            all.append(reader)
            if kept == nil { added.append(reader) }
        }
        byPID = Dictionary(grouping: all, by: \.listed.pid)
        for reader in removed where reader.probedCodec == nil { try reader.finish(ready: &ready) }
        return (added, removed)
    }

    /// The PMT has changed, so what was probed may no longer hold.
    mutating func forgetProbedCodecs() { probedCodecs = [:] }

    /// Passes a packet to its readers. Says whether one of them has found another codec, and whether it is scrambled video
    /// or audio.
    mutating func append(_ packet: TSPacket, bytes: RawSpan, ready: inout [TrackFrame]) throws(StageError)
        -> (hasProbed: Bool, isScrambled: Bool)
    {
        var hasProbed = false
        var isScrambled = false
        if !isLive { pause.take(packet, bytes: bytes) }
        for reader in byPID[packet.pid] ?? [] {
            let isClear = try reader.append(packet, bytes: bytes, ready: &ready)
            if !isClear, reader.listed.track.isPlayed { isScrambled = true }
            guard let codec = reader.probedCodec else { continue }
            probedCodecs[packet.pid] = codec
            hasProbed = true
        }
        if packet.flags.contains(.hasClockReference), let clock = clocks[packet.pid] {
            clock.advance(by: packet, mayHavePaused: pause.mayHavePaused())
            for reader in all where reader.clock === clock { try reader.flushIfPaused(ready: &ready) }
        }
        return (hasProbed, isScrambled)
    }

    private mutating func number(of stream: StreamListing.Stream) -> Int {
        if let known = numbered.firstIndex(where: { $0 == (stream.pid, stream.track.codec) }) { return known }
        numbered.append((stream.pid, stream.track.codec))
        return numbered.count - 1
    }
}
