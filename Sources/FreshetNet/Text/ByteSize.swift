package import FreshetCore

/// Reads a number of bytes as people write it.
package enum ByteSize {
    /// The bytes of `text`, such as `1048576`, `500MB`, `1.5 GB` or `4GiB`. An error calls the value `name`.
    package static func read(_ text: String, name: String) throws(StageError) -> Int {
        let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        var unit = text.dropFirst(digits.count).drop { $0 == " " }.lowercased()[...]
        if unit.hasSuffix("b") { unit.removeLast() }
        let base = unit.count == 2 && unit.hasSuffix("i") ? 1024.0 : 1000.0
        let power = ["": 0, "k": 1, "m": 2, "g": 3, "t": 4][String(base == 1024 ? unit.dropLast() : unit)]
        if let power, let number = Double(digits) {
            let count = (0..<power).reduce(number) { count, _ in count * base }
            if count >= 1, count < 1e18 { return Int(count) }
        }
        throw .usage("\(name) must be a size such as 500MB, 1.5GB or 4GiB, not '\(text)'")
    }
}
