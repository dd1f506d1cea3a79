internal import FreshetCore

/// One part of a video wall.
struct Tile: Equatable {
    private static let sideLimit = 16

    let columns: Int
    let rows: Int
    /// From 0, in reading order.
    let index: Int

    /// Reads `COLUMNSxROWS:NUMBER`.
    init(_ text: String) throws(StageError) {
        let halves = text.split(separator: ":", omittingEmptySubsequences: false)
        let sides = halves[0].split(omittingEmptySubsequences: false) { "xX×".contains($0) }.map { Int($0) }
        guard halves.count == 2, sides.count == 2, let columns = sides[0], let rows = sides[1],
            let number = Int(halves[1])
        else {
            throw .usage(
                "the tile '\(text)' must be COLUMNSxROWS:NUMBER, such as 2x2:1 for the top left of four")
        }
        guard (1...Tile.sideLimit).contains(columns), (1...Tile.sideLimit).contains(rows) else {
            throw .usage("the tile '\(text)' must have 1 to \(Tile.sideLimit) columns and rows")
        }
        guard (1...columns * rows).contains(number) else {
            throw .usage(
                "the tile '\(text)' must have a number from 1 (top left) to \(columns * rows) (bottom right)")
        }
        self.columns = columns
        self.rows = rows
        index = number - 1
    }

    /// FFmpeg's filter that leaves this part of a picture.
    var cropFilter: String {
        "crop=iw/\(columns):ih/\(rows):iw*\(index % columns)/\(columns):ih*\(index / columns)/\(rows)"
    }

    /// VLC's options that leave this part of a picture of `size`. Its own filter for walls cannot fill a screen.
    func vlcOptions(_ size: PictureSize) -> [String] {
        // The colour of most video has half the resolution.
        func edge(_ number: Int, of count: Int, length: Int) -> Int { length * number / count / 2 * 2 }
        let column = index % columns
        let row = index / columns
        return [
            "--video-filter=croppadd", "--croppadd-cropleft=\(edge(column, of: columns, length: size.width))",
            "--croppadd-cropright=\(size.width - edge(column + 1, of: columns, length: size.width))",
            "--croppadd-croptop=\(edge(row, of: rows, length: size.height))",
            "--croppadd-cropbottom=\(size.height - edge(row + 1, of: rows, length: size.height))",
        ]
    }
}
