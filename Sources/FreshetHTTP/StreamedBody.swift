/// Writes a body as its source gives it.
struct StreamedBody {
    /// How the client finds the body's end (RFC 9112 §6.3).
    enum Framing { case length, chunks, close }

    /// A chunk's size has this many hexadecimal digits, so that they can be written after its bytes.
    private static let digitCount = 6
    /// The line end of a chunk, and the last chunk.
    private static let tailByteCount = 7
    private static let leastReadByteCount = 188

    let source: any HTTPBodySource
    let framing: Framing

    /// Fills `output` as far as the source has bytes. Returns its last answer, which is `.bytes` if it may have more.
    func write(into output: inout OutputBuffer) -> HTTPPiece {
        let free = output.free
        let start = framing == .chunks ? Self.digitCount + 2 : 0
        let limit = min(free.count, 1 << (4 * Self.digitCount)) - Self.tailByteCount
        var end = start
        var piece = HTTPPiece.bytes(0)
        while case .bytes = piece, limit - end >= Self.leastReadByteCount {
            piece = source.read(into: UnsafeMutableRawBufferPointer(rebasing: free[end..<limit]))
            if case .bytes(let count) = piece { end += count }
        }
        guard framing == .chunks else {
            output.count += end
            return piece
        }
        if end > start {
            for digitIndex in (0..<Self.digitCount).reversed() {
                let digit = UInt8((end - start) >> (4 * digitIndex) & 15)
                output.append(
                    integer: digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
            }
            output.append("\r\n")
            output.count += end - start
            output.append("\r\n")
        }
        if piece == .end { output.append("0\r\n\r\n") }
        return piece
    }
}
