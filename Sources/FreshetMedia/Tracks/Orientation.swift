/// How a stored picture is turned upright: its rows and columns are swapped first, and then it is flipped.
struct Orientation: Equatable {
    static let upright = Orientation(exif: 1)

    let isTransposed: Bool
    let flipsHorizontally: Bool
    let flipsVertically: Bool

    /// The orientation with that number in Exif 2.3, table 4. Any other number is upright.
    init(exif number: Int) {
        isTransposed = (5...8).contains(number)
        flipsHorizontally = [2, 3, 6, 7].contains(number)
        flipsVertically = [3, 4, 7, 8].contains(number)
    }

    /// The nearest orientation to FFmpeg's display matrix. The matrix (a b, c d) takes the pixel at x and y to a x + c y
    /// and b x + d y.
    init(displayMatrix bytes: UnsafeRawBufferPointer) {
        func element(_ index: Int) -> Int32 {
            bytes.count < 36 ? 0 : bytes.loadUnaligned(fromByteOffset: 4 * index, as: Int32.self)
        }
        isTransposed = element(0).magnitude < element(1).magnitude
        flipsHorizontally = element(isTransposed ? 3 : 0) < 0
        flipsVertically = element(isTransposed ? 1 : 4) < 0
    }

    /// The filters of libavfilter that apply it.
    var filters: [String] {
        guard isTransposed else {
            return (flipsHorizontally ? ["hflip"] : []) + (flipsVertically ? ["vflip"] : [])
        }
        switch (flipsHorizontally, flipsVertically) {
        case (false, false): return ["transpose=cclock_flip"]
        case (true, false): return ["transpose=clock"]
        case (false, true): return ["transpose=cclock"]
        case (true, true): return ["transpose=clock_flip"]
        }
    }

    /// In words, such as "rotation by 90 degrees". The angle is clockwise.
    var text: String {
        switch self {
        case .upright: "rotation by 0 degrees"
        case Orientation(exif: 6): "rotation by 90 degrees"
        case Orientation(exif: 3): "rotation by 180 degrees"
        case Orientation(exif: 8): "rotation by 270 degrees"
        default: "mirroring"
        }
    }
}
