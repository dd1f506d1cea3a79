/// The header and the codec configurations of a publisher's FLV, with which another demuxer can begin in the middle.
struct FLVConfiguration {
    private static let headerByteCount = 13
    private static let tagHeaderByteCount = 11
    private static let audioTag: UInt8 = 8
    private static let videoTag: UInt8 = 9

    private var header: [UInt8] = []
    /// The last such tag of each type.
    private var tags: [UInt8: [UInt8]] = [:]

    /// What goes in front of the next tag.
    var bytes: [UInt8] { header + tags.sorted { $0.key > $1.key }.flatMap(\.value) }

    /// Takes the next bytes of the stream, which end with a whole tag.
    mutating func take(_ bytes: [UInt8]) {
        var rest = bytes[...]
        if header.isEmpty {
            header = Array(rest.prefix(Self.headerByteCount))
            rest = rest.dropFirst(Self.headerByteCount)
        }
        while let type = rest.first {
            let size = rest.dropFirst().prefix(3).reduce(0) { $0 << 8 | Int($1) }
            let tag = rest.prefix(Self.tagHeaderByteCount + size + 4)
            if Self.isConfiguration(tag.dropFirst(Self.tagHeaderByteCount).prefix(size), type: type) {
                tags[type] = Array(tag)
            }
            rest = rest.dropFirst(tag.count)
        }
    }

    /// True for the metadata, and for a sequence header of FLV 10.1 or of Enhanced RTMP.
    private static func isConfiguration(_ body: ArraySlice<UInt8>, type: UInt8) -> Bool {
        guard let first = body.first, let second = body.dropFirst().first else { return false }
        switch type {
        case audioTag: return first == 0x90 || first >> 4 == 10 && second == 0
        case videoTag where first >= 0x80: return first & 15 == 0
        case videoTag: return (first & 15 == 7 || first & 15 == 12) && first >> 4 != 5 && second == 0
        default: return true
        }
    }
}
