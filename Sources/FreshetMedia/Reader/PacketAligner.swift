import FreshetCore
import FreshetWire

/// Finds the packets in a transport stream that comes cut anywhere, and may have bytes that are none.
struct PacketAligner {
    private var rest: [UInt8] = []
    private var isInSync = false

    /// Adds `bytes`, and calls `body` with each packet that is complete.
    mutating func append(_ bytes: RawSpan, _ body: (RawSpan) throws(StageError) -> Void) throws(StageError) {
        bytes.withUnsafeBytes { rest.append(contentsOf: $0) }
        var start = 0
        defer { rest.removeFirst(start) }
        while case let end = start + TSPacket.byteCount, end <= rest.count {
            isInSync =
                rest[start] == TSPacket.syncByte
                && (isInSync || end == rest.count || rest[end] == TSPacket.syncByte)
            if isInSync { try body(rest.span.bytes.extracting(start..<end)) }
            start = isInSync ? end : start + 1
        }
    }
}
