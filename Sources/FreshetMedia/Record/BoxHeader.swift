/// The beginning of a box of MP4 (ISO/IEC 14496-12 §4.2).
package struct BoxHeader {
    /// The types of boxes that are read.
    package enum Kind: UInt32 {
        case fileType = 0x6674_7970
        case movie = 0x6D6F_6F76
        case track = 0x7472_616B
        case trackHeader = 0x746B_6864
        case media = 0x6D64_6961
        case handler = 0x6864_6C72
        case fragment = 0x6D6F_6F66
        case trackFragment = 0x7472_6166
        case trackFragmentHeader = 0x7466_6864
        case trackRun = 0x7472_756E
        case mediaData = 0x6D64_6174
        case fragmentIndex = 0x6D66_7261
    }

    /// Its length.
    package static let byteCount = 8

    /// The header counts too. With 1, the size is in the next eight bytes.
    package let size: Int64
    /// `nil` for any other.
    package let kind: Kind?

    /// Reads its eight bytes, of which the first is the most significant.
    package init(_ bytes: UInt64) {
        size = Int64(bytes >> 32)
        kind = Kind(rawValue: UInt32(truncatingIfNeeded: bytes))
    }
}
