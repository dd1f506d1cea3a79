package import FreshetCore

/// Reads the picture size from the header that begins a coded video sequence.
package enum SequenceHeader: Sendable {
    /// ISO/IEC 11172-2 and 13818-2, ITU-T H.264, and ITU-T H.265.
    case mpeg2, h264, hevc

    /// As much as the payload of a TS packet.
    private typealias Payload = InlineArray<184, UInt8>

    /// The header of the video that has `streamType` in a PMT; `nil` for another codec.
    package init?(streamType: UInt8) {
        switch streamType {
        case 0x01, 0x02: self = .mpeg2
        case 0x1B: self = .h264
        case 0x24: self = .hevc
        default: return nil
        }
    }

    /// The size that the elementary stream's `bytes` give; `nil` if they have no such header, or only its start.
    package func pictureSize(in bytes: RawSpan) -> PictureSize? {
        var offset = 0
        while let next = bytes.nextUnit(from: offset) {
            offset = next
            let unit = bytes.uint8(at: next)
            guard self == .mpeg2 ? unit == 0xB3 : self == .h264 ? unit & 0x1F == 7 : unit == 33 << 1 else {
                continue
            }
            var header = Payload(repeating: 0)
            let byteCount = unescape(bytes.extracting(next + 1..<bytes.byteCount), into: &header)
            var bits = BitReader(RawSpan(_elements: header.span).extracting(first: byteCount))
            let size =
                switch self {
                case .mpeg2: PictureSize(width: bits.read(12), height: bits.read(12))
                case .h264: SequenceHeader.readH264(&bits)
                case .hevc: SequenceHeader.readHEVC(&bits)
                }
            return bits.hasFailed ? nil : size
        }
        return nil
    }

    /// Copies the start of `source` without its emulation prevention bytes (H.264 §7.4.1), and returns the copy's length.
    private func unescape(_ source: RawSpan, into payload: inout Payload) -> Int {
        var byteCount = 0
        var zeroCount = 0
        for offset in 0..<min(source.byteCount, payload.count) {
            let byte = source.uint8(at: offset)
            defer { zeroCount = byte == 0 ? zeroCount + 1 : 0 }
            if self != .mpeg2, byte == 3, zeroCount >= 2 { continue }
            payload[byteCount] = byte
            byteCount += 1
        }
        return byteCount
    }

    /// The sequence parameter set of H.264 §7.3.2.1.1.
    private static func readH264(_ bits: inout BitReader) -> PictureSize? {
        let profile = bits.read(8)
        bits.skip(16)
        bits.skipCodes(1)
        var chroma = 1
        switch profile {
        case 44, 83, 86, 100, 110, 118, 122, 128, 134, 135, 138, 139, 244:
            chroma = bits.readCode()
            if chroma == 3 { bits.skip(1) }
            bits.skipCodes(2)
            bits.skip(1)
            for list in 0..<(bits.read(1) == 0 ? 0 : chroma == 3 ? 12 : 8) where bits.read(1) == 1 {
                skipScalingList(&bits, count: list < 6 ? 16 : 64)
            }
        default: break
        }
        bits.skipCodes(1)
        // The kind of picture order count.
        switch bits.readCode() {
        case 0: bits.skipCodes(1)
        case 1:
            bits.skip(1)
            bits.skipCodes(2)
            bits.skipCodes(min(bits.readCode(), 255))
        default: break
        }
        bits.skipCodes(1)
        bits.skip(1)
        let (columns, rows, fields) = (bits.readCode() + 1, bits.readCode() + 1, 2 - bits.read(1))
        bits.skip(fields)
        let crop = readCrop(&bits, chroma: chroma)
        return PictureSize(width: columns * 16 - crop.x, height: (rows * 16 - crop.y) * fields)
    }

    /// H.264 §7.3.2.1.1.1: signed differences, until the list is full or a value is 0.
    private static func skipScalingList(_ bits: inout BitReader, count: Int) {
        var scale = 8
        for _ in 0..<count where scale != 0 {
            let code = bits.readCode()
            scale = (scale + (code & 1 == 1 ? (code + 1) / 2 : -code / 2)) & 0xFF
        }
    }

    /// The sequence parameter set of H.265 §7.3.2.2.1, with the profile, tier and level of §7.3.3.
    private static func readHEVC(_ bits: inout BitReader) -> PictureSize? {
        // The NAL unit header's second byte has the layer. Only the base layer counts.
        guard bits.read(8) >> 3 == 0 else { return nil }
        let subLayerCount = bits.read(8) >> 1 & 7
        bits.skip(96)
        var length = subLayerCount > 0 ? 2 * (8 - subLayerCount) : 0
        for _ in 0..<subLayerCount { length += 88 * bits.read(1) + 8 * bits.read(1) }
        bits.skip(length)
        bits.skipCodes(1)
        let chroma = bits.readCode()
        if chroma == 3 { bits.skip(1) }
        let (width, height) = (bits.readCode(), bits.readCode())
        let crop = readCrop(&bits, chroma: chroma)
        return PictureSize(width: width - crop.x, height: height - crop.y)
    }

    /// The luma samples that are cropped. The offsets count chroma samples: format 1 is 4:2:0, and 2 is 4:2:2.
    private static func readCrop(_ bits: inout BitReader, chroma: Int) -> (x: Int, y: Int) {
        guard bits.read(1) == 1 else { return (0, 0) }
        let (x, y) = (bits.readCode() + bits.readCode(), bits.readCode() + bits.readCode())
        return (chroma == 1 || chroma == 2 ? 2 * x : x, chroma == 1 ? 2 * y : y)
    }
}
