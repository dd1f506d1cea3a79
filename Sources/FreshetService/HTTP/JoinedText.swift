import FreshetNet

/// A response body of many texts that exist already. They are joined only as they are sent.
final class JoinedText: HTTPStream {
    /// The length of all texts.
    let byteCount: Int
    private let text: (Int) -> String
    private var remaining: Range<Int>
    /// How many bytes of the first remaining text have been read.
    private var offset = 0

    /// The `count` texts that `text` gives by their indexes, each time the same.
    init(count: Int, text: @escaping (Int) -> String) {
        self.text = text
        remaining = 0..<count
        byteCount = remaining.reduce(0) { $0 + text($1).utf8.count }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
        var output = OutputBuffer(buffer)
        while var next = remaining.first.map(text) {
            offset += next.withUTF8 {
                output.append(UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer($0)[offset...]))
            }
            if offset < next.utf8.count { break }
            remaining.removeFirst()
            offset = 0
        }
        return output.count > 0 ? .bytes(output.count) : .end
    }
}
