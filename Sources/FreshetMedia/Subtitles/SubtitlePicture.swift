/// Bitmaps on a transparent picture, which a player stretches over the video.
struct SubtitlePicture {
    /// A rectangle within the picture.
    struct Bitmap {
        var x: Int
        var y: Int
        var width: Int
        var height: Int
        /// Indexes into the palette, row by row.
        var pixels: [UInt8]
        /// 256 colours: alpha, red, green and blue from the highest byte down.
        var palette: [UInt32]
    }

    /// What four bits for each pixel allow. Every DVB decoder shows those.
    static let colorCount = 16
    /// Colours that differ by no more than so many 15ths become one. Few colours make long runs, and so few bits.
    private static let colorTolerance: Int32 = 5
    /// Bitmaps that are closer, in rows, share a region.
    private static let regionGap = 16

    let width: Int
    let height: Int
    /// The lowest comes first.
    private(set) var bitmaps: [Bitmap] = []

    init(width: Int, height: Int) {
        self.width = width
        self.height = height
    }

    /// Adds a copy of a bitmap. One that overhangs is moved inside, or else cut, since decoders would drop it.
    mutating func add(
        x: Int, y: Int, width: Int, height: Int, pixels: UnsafePointer<UInt8>, stride: Int, palette: [UInt32]
    ) {
        let width = min(width, self.width)
        let height = min(height, self.height)
        guard width > 0, height > 0 else { return }
        var copy: [UInt8] = []
        for row in 0..<height { copy += UnsafeBufferPointer(start: pixels + row * stride, count: width) }
        bitmaps.append(
            Bitmap(
                x: max(0, min(x, self.width - width)), y: max(0, min(y, self.height - height)), width: width,
                height: height, pixels: copy, palette: palette + repeatElement(0, count: 256 - palette.count))
        )
    }

    /// The picture at another size. It fills the `share` of the width and the height that is at the bottom, in the middle.
    func scaled(width: Int, height: Int, share: Double) -> SubtitlePicture {
        if width == self.width, height == self.height, share == 1 { return self }
        func column(_ x: Int) -> Int {
            Int(Double(width) * ((1 - share) / 2 + share * Double(x) / Double(self.width)))
        }
        func row(_ y: Int) -> Int {
            Int(Double(height) * (1 - share + share * Double(y) / Double(self.height)))
        }
        var scaled = SubtitlePicture(width: width, height: height)
        for bitmap in bitmaps {
            let columnCount = column(bitmap.x + bitmap.width) - column(bitmap.x)
            let rowCount = row(bitmap.y + bitmap.height) - row(bitmap.y)
            let pixels = (0..<columnCount * rowCount).map { index in
                let start = index / columnCount * bitmap.height / rowCount * bitmap.width
                return bitmap.pixels[start + index % columnCount * bitmap.width / columnCount]
            }
            scaled.add(
                x: column(bitmap.x), y: row(bitmap.y), width: columnCount, height: rowCount, pixels: pixels,
                stride: columnCount, palette: bitmap.palette)
        }
        return scaled
    }

    /// The picture as DVB needs it (ETSI EN 300 743): regions that share no row, with an even height and few colours.
    var regions: [Bitmap] {
        var groups: [(top: Int, bottom: Int)] = []
        for bitmap in bitmaps.sorted(by: { $0.y < $1.y }) {
            if let last = groups.last, bitmap.y < last.bottom + SubtitlePicture.regionGap {
                groups[groups.count - 1].bottom = max(last.bottom, bitmap.y + bitmap.height)
            } else {
                groups.append((bitmap.y, bitmap.y + bitmap.height))
            }
        }
        return groups.map { top, bottom in
            let members = bitmaps.filter { (top..<bottom).contains($0.y) }
            let left = members.map(\.x).min() ?? 0
            let right = members.map { $0.x + $0.width }.max() ?? 0
            let rowCount = min((bottom - top + 1) & ~1, height & ~1)
            var region = Bitmap(
                x: left, y: min(top, height - rowCount), width: right - left, height: rowCount, pixels: [],
                palette: [])
            SubtitlePicture.quantize(SubtitlePicture.blend(members, in: region), into: &region)
            return region
        }
    }

    /// The pixels of `region`, with their colours multiplied by their alpha.
    private static func blend(_ layers: [Bitmap], in region: Bitmap) -> [SIMD4<UInt8>] {
        var blended = [SIMD4<UInt8>](repeating: .zero, count: region.width * region.height)
        for layer in layers {
            let colors = layer.palette.map { color in
                let parts = SIMD4<UInt32>(255, color >> 16, color >> 8, color) & 255
                return SIMD4<UInt16>(truncatingIfNeeded: parts &* (color >> 24) / 255)
            }
            for row in 0..<layer.height where layer.y + row < region.y + region.height {
                let start = (layer.y + row - region.y) * region.width + layer.x - region.x
                for column in 0..<layer.width {
                    let color = colors[Int(layer.pixels[row * layer.width + column])]
                    if color.x == 0 { continue }
                    let below = SIMD4<UInt16>(truncatingIfNeeded: blended[start + column])
                    blended[start + column] = SIMD4(
                        truncatingIfNeeded: color &+ below &* (255 - color.x) / 255)
                }
            }
        }
        return blended
    }

    /// Takes the most frequent colours that differ enough, and gives each pixel the nearest. The first is transparent.
    private static func quantize(_ blended: [SIMD4<UInt8>], into region: inout Bitmap) {
        func key(_ pixel: SIMD4<UInt8>) -> Int {
            if pixel.x == 0 { return 0 }
            let parts = (SIMD4<UInt16>(truncatingIfNeeded: pixel) &+ 8) / 17
            return Int(parts.x << 12 | parts.y << 8 | parts.z << 4 | parts.w)
        }
        func color(_ key: Int) -> SIMD4<Int32> { SIMD4(repeating: Int32(key)) &>> SIMD4(12, 8, 4, 0) & 15 }
        func distance(_ one: SIMD4<Int32>, _ other: SIMD4<Int32>) -> Int32 {
            pointwiseMax(one &- other, other &- one).max()
        }
        let keys = blended.map(key)
        var counts = [Int32](repeating: 0, count: 1 << 16)
        var used: [Int] = []
        for key in keys {
            if counts[key] == 0 { used.append(key) }
            counts[key] += 1
        }
        var chosen = [SIMD4<Int32>.zero]
        for key in used.sorted(by: { counts[$0] > counts[$1] }) where chosen.count < colorCount {
            if chosen.allSatisfy({ distance($0, color(key)) > colorTolerance }) { chosen.append(color(key)) }
        }
        var indexes = [UInt8](repeating: 0, count: 1 << 16)
        for key in used {
            let distances = chosen.map { distance($0, color(key)) }
            indexes[key] = UInt8(distances.indices.min { distances[$0] < distances[$1] } ?? 0)
        }
        region.pixels = keys.map { indexes[$0] }
        region.palette = chosen.map { color in
            let parts = SIMD4<UInt32>(truncatingIfNeeded: color &* 255 / max(1, color.x))
            return UInt32(color.x * 17) << 24 | parts.y << 16 | parts.z << 8 | parts.w
        }
        region.palette += repeatElement(0, count: 256 - chosen.count)
    }
}
