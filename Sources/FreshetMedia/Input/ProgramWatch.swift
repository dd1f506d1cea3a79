import FreshetCore
import FreshetWire

/// Sees by the tables of a transport stream's first program that a stream of it is gone: a source that was begun anew
/// may have others, which nobody who has opened the transport stream before gets.
struct ProgramWatch {
    /// An elementary stream, as the program map names it.
    struct Stream: Equatable {
        var pid: UInt16
        var type: UInt8
    }

    /// What has become of a stream that matters.
    enum Loss {
        /// It is gone, and may come back.
        case gone
        /// It is gone, and there is one that there was not.
        case replaced
    }

    /// The PIDs of the streams that matter; `nil` for all, while the transport stream is being opened.
    var neededPIDs: [UInt16]?
    /// True when each stream that comes or goes counts as a replacement.
    var isStrict = false
    /// The streams that there were when it was opened.
    private(set) var streams: [Stream] = []
    /// The last PAT and map: what a stream that begins here needs in front.
    var tables: [UInt8] { reader.tables }
    private var reader = ProgramReader()

    /// Looks at `packets`, whole ones; gives the offset of the first that ends a map without a stream that was there.
    mutating func firstLoss(in packets: RawSpan) -> Int? {
        for offset in stride(from: 0, to: packets.byteCount, by: TSPacket.byteCount) {
            guard let packet = TSPacket(parsing: packets, at: offset) else { continue }
            if take(packet, at: offset, of: packets) != nil { return offset }
        }
        return nil
    }

    /// Takes the packet at `offset` of `packets`, whose header is `packet`; tells what is missing from a map that ends
    /// with it, `nil` when nothing is.
    mutating func take(_ packet: TSPacket, at offset: Int, of packets: RawSpan) -> Loss? {
        guard reader.wants(packet) else { return nil }
        var named: [Stream]?
        reader.take(packet, bytes: packets, at: offset) { named = ProgramWatch.streams(of: $0) }
        guard let found = named else { return nil }
        let isGone = streams.contains { isNeeded($0) && !found.contains($0) }
        let others = found.filter { !streams.contains($0) }
        if isStrict ? !streams.isEmpty && (isGone || !others.isEmpty) : isGone && !others.isEmpty {
            streams = found
            return .replaced
        }
        // Who is opening the transport stream gets them too.
        if neededPIDs == nil { streams += others }
        return isGone ? .gone : nil
    }

    /// True for a stream that matters.
    func isNeeded(_ stream: Stream) -> Bool { neededPIDs?.contains(stream.pid) ?? true }

    private static func streams(of map: borrowing TableSection) -> [Stream] {
        var streams: [Stream] = []
        var walk = map.streams
        while let stream = walk.next() { streams.append(Stream(pid: stream.pid, type: stream.streamType)) }
        return streams
    }
}
