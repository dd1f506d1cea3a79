import CFFmpeg

/// The width of a pixel divided by its height (the sample aspect ratio).
struct PixelAspect: Equatable {
    /// FFmpeg's form; the numerator is 0 where the ratio is not stated.
    let ratio: AVRational

    init(_ ratio: AVRational) {
        self.ratio = ratio.num > 0 && ratio.den > 0 ? ratio : AVRational(num: 0, den: 1)
    }

    var isStated: Bool { ratio.num > 0 }
    /// The ratio as a number. Pixels are square unless stated otherwise.
    var value: Double { isStated ? Double(ratio.num) / Double(ratio.den) : 1 }
    /// The ratio after a quarter turn.
    var inverse: PixelAspect { PixelAspect(AVRational(num: ratio.den, den: ratio.num)) }
    /// The ratio as in "16:11".
    var text: String { isStated ? "\(ratio.num):\(ratio.den)" : "1:1" }

    /// True within 0.5 %, since Matroska rounds the display size to whole pixels.
    static func == (one: PixelAspect, two: PixelAspect) -> Bool { abs(one.value / two.value - 1) < 0.005 }
}
