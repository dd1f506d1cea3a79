package import FreshetCore

/// The size that transcoded video is scaled to. The picture keeps its shape.
package struct PictureSize: Equatable, Sendable {
    private static let lengths = 16...8192

    /// `nil`: as wide as the height makes it.
    private let width: Int?
    private let height: Int

    init(height: Int) { (width, self.height) = (nil, height) }

    /// Reads a height such as `720p`, or a frame to fit such as `1280x720`.
    package init(_ text: String) throws(StageError) {
        let lower = text.lowercased()
        let words =
            lower.hasSuffix("p")
            ? [lower.dropLast()] : lower.split(separator: "x", omittingEmptySubsequences: false)
        let numbers = words.compactMap { Int($0) }.filter(PictureSize.lengths.contains)
        guard numbers.count == words.count, numbers.count == (lower.hasSuffix("p") ? 1 : 2) else {
            throw .usage(
                "size is a height such as 720p, or WIDTHxHEIGHT, each from 16 to 8192, not '\(text)'")
        }
        (width, height) = (numbers.count == 2 ? numbers[0] : nil, numbers[numbers.count - 1])
    }

    /// The even size of the frame to fit; `nil` for a height alone.
    var frame: VideoShape? { width.map { VideoShape(width: Int32($0 & ~1), height: Int32(height & ~1)) } }

    /// The even size of a picture that has `source`.
    func fitting(_ source: (width: Int32, height: Int32)) -> (width: Int32, height: Int32) {
        let factor = min(
            Double(height) / Double(source.height), Double(width ?? 16384) / Double(source.width))
        func scaled(_ length: Int32) -> Int32 { max(2, Int32(Double(length) * factor + 0.99) & ~1) }
        return (scaled(source.width), scaled(source.height))
    }
}
