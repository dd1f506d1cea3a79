import FreshetWire

/// Reads AAC frames that carry their configuration in band: ADTS (ISO/IEC 13818-7 §6.2) and LATM in LOAS (ISO/IEC
/// 14496-3 §1.7). FFmpeg has no filter that takes LATM apart, and its ADTS filter reads only the first header.
struct AACFraming {
    /// Which framing.
    enum Kind {
        case adts
        case latm
    }

    /// The configuration that the last frame gave or relied on.
    private(set) var configuration: AudioSpecificConfig?
    private let kind: Kind

    /// A reader of frames of `kind`; `configuration` holds until a frame gives another.
    init(_ kind: Kind, configuration: AudioSpecificConfig? = nil) {
        self.kind = kind
        self.configuration = configuration
    }

    /// Where the frame in `bytes` begins: behind the rest of another one where the stream was joined in mid-frame.
    /// `nil` when there is no whole frame.
    func frameStart(in bytes: UnsafeRawBufferPointer) -> Int? {
        if let length = frameLength(in: bytes, at: 0), length <= bytes.count { return 0 }
        return bytes.indices.first { frameLength(in: bytes, at: $0) == bytes.count - $0 }
    }

    private func frameLength(in bytes: UnsafeRawBufferPointer, at start: Int) -> Int? {
        guard start + 7 < bytes.count else { return nil }
        switch kind {
        case .adts:
            guard bytes[start] == 0xFF, bytes[start + 1] & 0xF6 == 0xF0 else { return nil }
            return Int(bytes[start + 3] & 3) << 11 | Int(bytes[start + 4]) << 3 | Int(bytes[start + 5] >> 5)
        case .latm:
            guard bytes[start] == 0x56, bytes[start + 1] >> 5 == 7 else { return nil }
            return 3 + (Int(bytes[start + 1] & 0x1F) << 8 | Int(bytes[start + 2]))
        }
    }

    /// Reads the frame that `bytes` begin with, and gives its raw payload; `nil` when it is damaged, or when no frame
    /// has given the configuration yet.
    mutating func payload(of bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        guard frameLength(in: bytes, at: 0) != nil else { return nil }
        var reader = BitReader(bytes.bytes)
        let count = kind == .adts ? readADTS(&reader, byteCount: bytes.count) : readLATM(&reader)
        guard let count, count > 0, configuration != nil else { return nil }
        return reader.readBytes(count)
    }

    /// Reads up to the payload, and gives its length.
    private mutating func readADTS(_ reader: inout BitReader, byteCount: Int) -> Int? {
        reader.skip(15)
        let hasChecksum = reader.read(1) == 0
        let objectType = reader.read(2) + 1
        let rateIndex = reader.read(4)
        reader.skip(1)
        let channels = reader.read(3)
        reader.skip(28)
        let furtherBlockCount = reader.read(2)
        // With checksums, several blocks have a table in front that a raw frame cannot have.
        guard rateIndex < 13, !hasChecksum || furtherBlockCount == 0 else { return nil }
        if hasChecksum { reader.skip(16) }
        var afterIdentifier = reader
        let hasLayout = channels == 0 && afterIdentifier.read(3) == AudioSpecificConfig.programConfigElement
        if hasLayout { reader = afterIdentifier }
        let known = configuration.map { [$0.objectType, $0.rateIndex, $0.channels] }
        if hasLayout || known != [objectType, rateIndex, channels] {
            guard channels > 0 || hasLayout,
                let found = AudioSpecificConfig(
                    objectType: objectType, rateIndex: rateIndex, channels: channels, frame: &reader)
            else { return nil }
            configuration = found
        }
        return byteCount - reader.position / 8
    }

    /// Reads an AudioMuxElement (§1.7.3.1) up to the payload, and gives its length.
    private mutating func readLATM(_ reader: inout BitReader) -> Int? {
        reader.skip(24)
        if reader.read(1) == 0 {
            guard let found = AACFraming.readStreamMuxConfig(&reader) else { return nil }
            configuration = found
        }
        var count = 0
        while true {
            let step = reader.read(8)
            count += step
            if step < 255 { return count }
        }
    }

    /// Reads a StreamMuxConfig of one program, layer and subframe, which is what DVB and ISDB use.
    private static func readStreamMuxConfig(_ reader: inout BitReader) -> AudioSpecificConfig? {
        func value(_ reader: inout BitReader) -> Int {
            let byteCount = reader.read(2) + 1
            return reader.read(8 * byteCount)
        }
        let isVersion1 = reader.read(1) == 1
        if isVersion1 {
            guard reader.read(1) == 0 else { return nil }
            _ = value(&reader)
        }
        reader.skip(1)
        guard reader.read(13) == 0 else { return nil }
        let length = isVersion1 ? value(&reader) : nil
        let start = reader.position
        guard let configuration = AudioSpecificConfig(reading: &reader) else { return nil }
        if let length { reader.skip(max(0, start + length - reader.position)) }
        // Only frames of variable length hold AAC; the buffer fullness follows.
        guard reader.read(3) == 0 else { return nil }
        reader.skip(8)
        if reader.read(1) == 1 {
            if isVersion1 {
                _ = value(&reader)
            } else {
                while reader.read(9) >> 8 == 1 {}
            }
        }
        if reader.read(1) == 1 { reader.skip(8) }
        return reader.hasFailed ? nil : configuration
    }
}
