/// Reassembles messages from interleaved chunks (RTMP 1.0 §5.3), and obeys Set Chunk Size and Abort.
///
/// Memory grows with the bytes that have come, never with a length that a header announces.
struct ChunkReader {
    /// What the last header of a chunk stream has said.
    private struct Header {
        var type: UInt8 = 0
        var length = 0
        var streamID: UInt32 = 0
        var timestamp: UInt32 = 0
        /// The last timestamp field, which a chunk without one repeats as its delta.
        var delta: UInt32 = 0
        var isExtended = false
    }

    private struct Stream {
        let id: UInt32
        var header = Header()
        var payload: [UInt8] = []
        var isPartial = false
    }

    /// In a timestamp field: the value follows in four bytes.
    static let extendedMark: UInt32 = 0xFF_FFFF
    static let streamLimit = 64
    /// The most bytes of all unfinished messages. One message has less than 16 MiB.
    static let byteLimit = 20 << 20
    /// A larger buffer is not kept for the next message.
    private static let keptByteCount = 256 << 10

    private var streams: [Stream] = []
    private var chunkSize = 128
    private var partialByteCount = 0
    /// The chunk whose payload is being read.
    private var chunk: (stream: Int, byteCount: Int)?

    /// Reads `input` up to the end of the next message. What it leaves without a message is part of a header.
    mutating func next(from input: inout ArraySlice<UInt8>) throws(RTMPError) -> RTMPMessage? {
        while true {
            if chunk == nil { try readHeader(from: &input) }
            guard let (index, wanted) = chunk else { return nil }
            let count = min(wanted, input.count)
            partialByteCount += count
            guard partialByteCount <= ChunkReader.byteLimit else {
                throw RTMPError("it sent more than \(ChunkReader.byteLimit >> 20) MiB of unfinished messages")
            }
            streams[index].payload += input.prefix(count)
            input = input.dropFirst(count)
            chunk = count < wanted ? (index, wanted - count) : nil
            if chunk != nil { return nil }
            let header = streams[index].header
            guard streams[index].payload.count == header.length else { continue }
            let message = RTMPMessage(
                kind: .init(rawValue: header.type), timestamp: header.timestamp, streamID: header.streamID,
                payload: streams[index].payload[...])
            endMessage(of: index)
            try apply(message)
            return message
        }
    }

    private mutating func endMessage(of index: Int) {
        guard streams[index].isPartial else { return }
        streams[index].isPartial = false
        partialByteCount -= streams[index].payload.count
        if streams[index].payload.capacity > ChunkReader.keptByteCount { streams[index].payload = [] }
    }

    private mutating func apply(_ message: RTMPMessage) throws(RTMPError) {
        if message.kind == .setChunkSize {
            chunkSize = Int(try message.number() & 0x7FFF_FFFF)
            if chunkSize == 0 { throw RTMPError("it set a chunk size of 0") }
        } else if message.kind == .abort {
            let id = try message.number()
            if let index = streams.firstIndex(where: { $0.id == id }) { endMessage(of: index) }
        }
    }

    /// Sets ``chunk`` if `input` begins with a whole header, and otherwise changes nothing.
    private mutating func readHeader(from input: inout ArraySlice<UInt8>) throws(RTMPError) {
        var rest = input
        guard let first = rest.popFirst() else { return }
        let format = first >> 6
        var id = UInt32(first & 0x3F)
        if id < 2 {
            guard let more = rest.take(Int(id) + 1) else { return }
            id = 64 + more.reversed().reduce(0) { $0 << 8 | UInt32($1) }
        }
        let known = streams.firstIndex { $0.id == id }
        // librtmp begins its control stream with format 1.
        if known == nil, format > 1 { throw RTMPError("it began a chunk stream without a message header") }
        if known == nil, streams.count == ChunkReader.streamLimit {
            throw RTMPError("it uses more than \(ChunkReader.streamLimit) chunk streams")
        }
        var header = known.map { streams[$0].header } ?? Header()
        let isPartial = known.map { streams[$0].isPartial } ?? false
        if isPartial {
            guard format == 3 else { throw RTMPError("it began a message inside another") }
            if header.isExtended {
                // Some encoders leave the extended timestamp out of a message's later chunks.
                var after = rest
                guard let value = after.takeNumber(byteCount: 4) else { return }
                if value == header.delta || value == header.timestamp { rest = after }
            }
        } else {
            guard let next = ChunkReader.header(format: format, after: header, from: &rest) else { return }
            header = next
        }
        let index = known ?? streams.count
        if known == nil { streams.append(Stream(id: id)) }
        if !isPartial { streams[index].payload.removeAll(keepingCapacity: true) }
        (streams[index].header, streams[index].isPartial) = (header, true)
        chunk = (index, min(chunkSize, header.length - streams[index].payload.count))
        input = rest
    }

    /// The header of a new message; `nil` when `input` is too short.
    private static func header(format: UInt8, after last: Header, from input: inout ArraySlice<UInt8>)
        -> Header?
    {
        var header = last
        if format < 3 {
            guard let field = input.takeNumber(byteCount: 3) else { return nil }
            (header.delta, header.isExtended) = (field, field == extendedMark)
        }
        if format < 2 {
            guard let length = input.takeNumber(byteCount: 3), let type = input.popFirst() else { return nil }
            (header.length, header.type) = (Int(length), type)
        }
        if format == 0 {
            guard let id = input.takeNumber(byteCount: 4) else { return nil }
            header.streamID = id.byteSwapped
        }
        if header.isExtended {
            guard let value = input.takeNumber(byteCount: 4) else { return nil }
            header.delta = value
        }
        header.timestamp = (format == 0 ? 0 : last.timestamp) &+ header.delta
        return header
    }
}
