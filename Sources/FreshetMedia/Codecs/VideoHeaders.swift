import CFFmpeg
import FreshetWire

/// Finds the headers in front of a coded picture that say how the video is coded: parameter sets of H.264 and HEVC, the
/// sequence header of MPEG-1 and MPEG-2, the video object layer of MPEG-4 Part 2.
struct VideoHeaders {
    /// What was found in one frame.
    struct Found {
        /// Bytes that differ when the coding does; `nil` when the frame does not say how it is coded.
        var signature: [UInt8]?
        /// The headers with start codes, as a container wants them in front.
        var extradata: [UInt8] = []
        /// True for a picture that no later one is shown before (IDR).
        var restartsOrder = false
        /// True for a GOP header of MPEG video that says that its first B-pictures need no earlier GOP.
        var isClosedGOP = false
        /// Where the first picture or GOP header is, after its start code.
        var pictureOffset: Int?
    }

    private let codec: AVCodecID
    /// Bytes of the length in front of each unit (ISO/IEC 14496-15); 0 where units have start codes.
    let lengthByteCount: Int

    /// A reader for `codec` with `extradata`; `nil` for other codecs.
    init?(_ codec: AVCodecID, extradata: [UInt8]) {
        self.codec = codec
        let hasRecord = VideoHeaders.isMP4Record(extradata)
        switch codec {
        case AV_CODEC_ID_H264:
            lengthByteCount = hasRecord && extradata.count > 6 ? Int(extradata[4] & 3) + 1 : 0
        case AV_CODEC_ID_HEVC:
            lengthByteCount = hasRecord && extradata.count > 22 ? Int(extradata[21] & 3) + 1 : 0
        case AV_CODEC_ID_MPEG1VIDEO, AV_CODEC_ID_MPEG2VIDEO, AV_CODEC_ID_MPEG4: lengthByteCount = 0
        default: return nil
        }
    }

    /// True for a decoder configuration record of ISO/IEC 14496-15, which begins with its version.
    static func isMP4Record(_ extradata: [UInt8]) -> Bool { extradata.first == 1 }

    private enum Unit {
        case sequence
        case otherHeader
        case picture(isIDR: Bool)
        case other
    }

    /// What a unit is, by its first byte (ITU-T H.264 table 7-1, H.265 table 7-1, ISO/IEC 13818-2 table 6-1, 14496-2
    /// table 6-3).
    private func kind(of first: UInt8) -> Unit {
        switch codec {
        case AV_CODEC_ID_H264:
            let type = first & 0x1F
            if (1...5).contains(type) { return .picture(isIDR: type == 5) }
            return type == 7 ? .sequence : type == 8 ? .otherHeader : .other
        case AV_CODEC_ID_HEVC:
            let type = first >> 1 & 0x3F
            if type < 32 { return .picture(isIDR: (16...20).contains(type)) }
            return type == 33 ? .sequence : type <= 34 ? .otherHeader : .other
        case AV_CODEC_ID_MPEG4:
            if first == 0xB3 || first == 0xB6 { return .picture(isIDR: false) }
            return (0x20...0x2F).contains(first) ? .sequence : .otherHeader
        default:
            if first == 0xB8 || first == 0 { return .picture(isIDR: false) }
            return first == 0xB3 ? .sequence : .otherHeader
        }
    }

    /// Reads `frame` up to its first picture data.
    func read(_ frame: UnsafeRawBufferPointer) -> Found {
        var found = Found()
        var offset = 0
        while let start = nextUnit(in: frame, from: offset) {
            let kind = kind(of: frame[start])
            if case .picture(let isIDR) = kind {
                found.restartsOrder = isIDR
                found.isClosedGOP = isClosedGOP(at: start, in: frame)
                found.pictureOffset = start
                break
            }
            offset = end(ofUnitAt: start, in: frame)
            if case .other = kind { continue }
            var unit = frame[start..<offset]
            let isMPEG2 = codec == AV_CODEC_ID_MPEG1VIDEO || codec == AV_CODEC_ID_MPEG2VIDEO
            // A zero in front of the next start code is padding.
            while !isMPEG2, unit.count > 1, unit.last == 0 { unit = unit.dropLast() }
            let isNAL = codec == AV_CODEC_ID_H264 || codec == AV_CODEC_ID_HEVC
            found.extradata += (isNAL ? [0, 0, 0, 1] : [0, 0, 1]) + unit
            // Of MPEG-2 only the size counts: bit rate and quantisation may change in every sequence.
            if case .sequence = kind { found.signature = Array(isMPEG2 ? unit.prefix(4) : unit) }
        }
        return found
    }

    /// The units of `headers`, which have start codes, each once: muxers may repeat them.
    static func distinctUnits(in headers: UnsafeRawBufferPointer) -> [[UInt8]] {
        var units: Set<[UInt8]> = []
        var next = headers.bytes.nextUnit(from: 0)
        while let start = next {
            next = headers.bytes.nextUnit(from: start + 1)
            // A zero in front of the next start code is padding.
            let unit = headers[start..<(next.map { $0 - 3 } ?? headers.count)]
            units.insert(unit.reversed().drop { $0 == 0 }.reversed())
        }
        return units.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// `frame` as a BLA picture, which begins a new sequence, if it is a CRA picture of HEVC (ITU-T H.265 table 7-1).
    func markingBrokenLink(in frame: UnsafeRawBufferPointer) -> [UInt8]? {
        guard codec == AV_CODEC_ID_HEVC else { return nil }
        let types = (cra: UInt8(21), bla: UInt8(16))
        var marked: [UInt8]?
        var offset = 0
        while let start = nextUnit(in: frame, from: offset) {
            offset = end(ofUnitAt: start, in: frame)
            guard frame[start] >> 1 & 0x3F == types.cra else { continue }
            marked = marked ?? Array(frame)
            marked?[start] = frame[start] & 0x81 | types.bla << 1
        }
        return marked
    }

    /// The flag follows a time code of 25 bits in MPEG-2 (ISO/IEC 13818-2 §6.2.2.6), and of 18 in MPEG-4 (14496-2 §6.2.4).
    private func isClosedGOP(at start: Int, in frame: UnsafeRawBufferPointer) -> Bool {
        guard start + 4 < frame.count else { return false }
        if codec == AV_CODEC_ID_MPEG4 { return frame[start] == 0xB3 && frame[start + 3] & 0x20 != 0 }
        return frame[start] == 0xB8 && frame[start + 4] & 0x40 != 0
    }

    private func nextUnit(in frame: UnsafeRawBufferPointer, from offset: Int) -> Int? {
        if lengthByteCount == 0 { return frame.bytes.nextUnit(from: offset) }
        return offset + lengthByteCount < frame.count ? offset + lengthByteCount : nil
    }

    private func end(ofUnitAt start: Int, in frame: UnsafeRawBufferPointer) -> Int {
        if lengthByteCount == 0 { return frame.bytes.nextUnit(from: start + 1).map { $0 - 3 } ?? frame.count }
        let length = frame[start - lengthByteCount..<start].reduce(0) { $0 << 8 | Int($1) }
        return min(frame.count, start + max(1, length))
    }
}
