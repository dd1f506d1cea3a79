/// What the blocks at the start of a file show, by the GIF89a specification. Only they tell a picture from an animation.
enum GIFBlocks {
    case onePicture
    /// An animation, a damaged GIF, or no GIF.
    case other
    /// More of the file must be read.
    case undecided

    private static let extensionIntroducer: UInt8 = 0x21
    private static let imageSeparator: UInt8 = 0x2C
    private static let trailer: UInt8 = 0x3B

    init(_ bytes: [UInt8]) {
        self = .other
        guard bytes.count > 13, bytes.starts(with: "GIF87a".utf8) || bytes.starts(with: "GIF89a".utf8) else {
            return
        }
        func colourTableSize(flags: UInt8) -> Int { flags & 0x80 == 0 ? 0 : 6 << Int(flags & 7) }
        var position = 13 + colourTableSize(flags: bytes[10])
        var hasPicture = false
        while position < bytes.count {
            switch bytes[position] {
            case GIFBlocks.extensionIntroducer: position += 2
            case GIFBlocks.imageSeparator where !hasPicture:
                hasPicture = true
                position +=
                    11 + (position + 9 < bytes.count ? colourTableSize(flags: bytes[position + 9]) : 0)
            case GIFBlocks.trailer where hasPicture:
                self = .onePicture
                return
            default: return
            }
            // Sub-blocks follow, each with its size in front, up to an empty one.
            while position < bytes.count, bytes[position] != 0 { position += 1 + Int(bytes[position]) }
            position += 1
        }
        self = .undecided
    }
}
