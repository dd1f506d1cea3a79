/// A loop of descriptors: a tag, a length and the content each.
package enum Descriptors {
    /// Calls `body` with the content of each whole descriptor that has `tag`.
    package static func forEach(_ tag: UInt8, in bytes: RawSpan, _ body: (RawSpan) -> Void) {
        var start = 0
        while start + 2 <= bytes.byteCount {
            let end = start + 2 + Int(bytes.uint8(at: start + 1))
            guard end <= bytes.byteCount else { return }
            if bytes.uint8(at: start) == tag { body(bytes.extracting(start + 2..<end)) }
            start = end
        }
    }
}
