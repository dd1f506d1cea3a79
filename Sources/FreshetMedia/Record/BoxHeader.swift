/// The beginning of a box of MP4 (ISO/IEC 14496-12 §4.2).
struct BoxHeader {
    enum Kind: UInt32 {
        case fileType = 0x6674_7970
        case movie = 0x6D6F_6F76
        case fragment = 0x6D6F_6F66
        case mediaData = 0x6D64_6174
        case fragmentIndex = 0x6D66_7261
    }

    static let byteCount = 8

    /// The header counts too. With 1, the size is in the next eight bytes.
    let size: Int64
    /// `nil` for any other.
    let kind: Kind?

    /// Reads its eight bytes, of which the first is the most significant.
    init(_ bytes: UInt64) {
        size = Int64(bytes >> 32)
        kind = Kind(rawValue: UInt32(truncatingIfNeeded: bytes))
    }
}
