import CFFmpeg
import FreshetWire

/// Finds the bytes of CEA-608 that ATSC A/53 and A/72 put in front of a coded picture.
enum EmbeddedCaptions {
    /// Two bytes with their parity bits, of the first or the second field.
    struct Pair: Equatable {
        var field: Int
        var first: UInt8
        var second: UInt8

        /// False for padding.
        var hasData: Bool { (first | second) & 0x7F != 0 }
        /// True for a control code, which names one of the field's two channels.
        var isControl: Bool { (0x10...0x1F).contains(first & 0x7F) }
    }

    /// The identifier of ATSC, and the type of caption data.
    private static let prefix = Array("GA94".utf8) + [3]
    /// The SEI message of ITU-T T.35, and its codes for the USA and for ATSC.
    private static let registeredType = 4
    private static let provider: [UInt8] = [0xB5, 0, 0x31]
    /// A longer unit is read only so far.
    private static let unitByteLimit = 8192

    /// The pairs in `frame`, which has start codes.
    static func pairs(in frame: UnsafeRawBufferPointer, codec: AVCodecID) -> [Pair] {
        var pairs: [Pair] = []
        var next = frame.bytes.nextUnit(from: 0)
        while let start = next {
            let kind = kind(of: frame[start], codec: codec)
            if kind.isPicture { break }
            next = frame.bytes.nextUnit(from: start + 1)
            guard let headerByteCount = kind.headerByteCount else { continue }
            let unit = frame[start..<max(start, next.map { $0 - 3 } ?? frame.count)].dropFirst(
                headerByteCount)
            if codec == AV_CODEC_ID_MPEG2VIDEO {
                pairs += self.pairs(inUserData: ArraySlice(unit.prefix(unitByteLimit)))
            } else {
                pairs += self.pairs(inMessages: unescaped(unit.prefix(unitByteLimit)))
            }
        }
        return pairs
    }

    /// Whether a unit is picture data, and the size of its header if it may have captions.
    private static func kind(of first: UInt8, codec: AVCodecID) -> (isPicture: Bool, headerByteCount: Int?) {
        switch codec {
        case AV_CODEC_ID_H264: ((1...5).contains(first & 0x1F), first & 0x1F == 6 ? 1 : nil)
        case AV_CODEC_ID_HEVC: (first >> 1 & 0x3F < 32, first >> 1 & 0x3F == 39 ? 2 : nil)
        case AV_CODEC_ID_MPEG2VIDEO: ((1...0xAF).contains(first), first == 0xB2 ? 1 : nil)
        default: (true, nil)
        }
    }

    /// Without the bytes that prevent start codes (ITU-T H.264 §7.4.1).
    private static func unescaped(_ unit: some Sequence<UInt8>) -> ArraySlice<UInt8> {
        var zeroCount = 0
        return ArraySlice(
            unit.filter { byte in
                defer { zeroCount = byte == 0 ? zeroCount + 1 : 0 }
                return zeroCount < 2 || byte != 3
            })
    }

    private static func pairs(inMessages messages: ArraySlice<UInt8>) -> [Pair] {
        var rest = messages
        func number() -> Int {
            let count = rest.prefix { $0 == 0xFF }.count
            rest = rest.dropFirst(count)
            return 255 * count + Int(rest.popFirst() ?? 0)
        }
        var pairs: [Pair] = []
        while !rest.isEmpty {
            let type = number()
            let size = number()
            if type == registeredType, rest.starts(with: provider) {
                pairs += self.pairs(inUserData: rest.prefix(size).dropFirst(provider.count))
            }
            rest = rest.dropFirst(size)
        }
        return pairs
    }

    /// CTA-708 §4.4: a count, a reserved byte, and triples. Those of the types 2 and 3 are CTA-708's own captions.
    private static func pairs(inUserData data: ArraySlice<UInt8>) -> [Pair] {
        guard data.starts(with: prefix), let flags = data.dropFirst(prefix.count).first else { return [] }
        let triples = data.dropFirst(prefix.count + 2).prefix(3 * Int(flags & 0x1F))
        return stride(from: triples.startIndex, to: triples.endIndex - 2, by: 3).compactMap { index in
            guard triples[index] & 0x06 == 0x04 else { return nil }
            return Pair(field: Int(triples[index] & 1), first: triples[index + 1], second: triples[index + 2])
        }
    }
}
