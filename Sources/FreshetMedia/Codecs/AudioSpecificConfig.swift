import FreshetWire

/// The configuration of an AAC decoder (AudioSpecificConfig, ISO/IEC 14496-3 §1.6.2.1).
struct AudioSpecificConfig: Equatable {
    /// The configuration as MP4 and Matroska store it.
    private(set) var bytes: [UInt8] = []
    /// The object type of the core coder: 2 is AAC-LC, also under SBR.
    private(set) var objectType = 0
    private(set) var rateIndex = 0
    /// The channel configuration; 0 where ``programConfig`` gives the layout.
    private(set) var channels = 0
    /// The program config element as the first element of a frame; empty for a standard layout.
    private(set) var programConfig: [UInt8] = []
    /// False for short frames and scalable coding, which an ADTS header cannot describe.
    private var isPlain = true

    /// The syntax element that describes a channel layout (ID_PCE).
    static let programConfigElement = 5

    /// True when an ADTS header can describe the stream.
    var fitsADTS: Bool { (1...4).contains(objectType) && rateIndex < 13 && channels < 8 && isPlain }

    /// The configuration in `bytes`; `nil` when it is damaged, or not of an object type with a GASpecificConfig.
    init?(_ bytes: [UInt8]) {
        let span = bytes.span
        var reader = BitReader(span.bytes)
        guard let parsed = AudioSpecificConfig(reading: &reader) else { return nil }
        self = parsed
    }

    /// Reads a configuration.
    init?(reading reader: inout BitReader) {
        let start = reader.position
        var writer = BitWriter()
        objectType = writer.copy(5, from: &reader)
        rateIndex = writer.copy(4, from: &reader)
        if rateIndex == 15 { writer.copy(24, from: &reader) }
        channels = writer.copy(4, from: &reader)
        // Explicit SBR or PS: the output's sample rate, then the core coder.
        if objectType == 5 || objectType == 29 {
            if writer.copy(4, from: &reader) == 15 { writer.copy(24, from: &reader) }
            objectType = writer.copy(5, from: &reader)
        }
        guard (1...4).contains(objectType) else { return nil }
        // GASpecificConfig, §4.4.1.
        let hasShortFrames = writer.copy(1, from: &reader) == 1
        let hasCoreCoder = writer.copy(1, from: &reader) == 1
        if hasCoreCoder { writer.copy(14, from: &reader) }
        let hasExtension = writer.copy(1, from: &reader) == 1
        isPlain = !hasShortFrames && !hasCoreCoder && !hasExtension
        if channels == 0 {
            var again = reader
            var element = BitWriter()
            element.write(AudioSpecificConfig.programConfigElement, 3)
            AudioSpecificConfig.copyProgramConfig(from: &again, alignedTo: start, to: &element)
            programConfig = element.bytes
            AudioSpecificConfig.copyProgramConfig(from: &reader, alignedTo: start, to: &writer)
        }
        if hasExtension { writer.copy(1, from: &reader) }
        if reader.hasFailed { return nil }
        bytes = writer.bytes
    }

    /// The configuration of an ADTS frame. For layout 0, `frame` stands behind the identifier of its program config
    /// element, and is moved past that element.
    init?(objectType: Int, rateIndex: Int, channels: Int, frame: inout BitReader) {
        var writer = BitWriter()
        writer.write(objectType, 5)
        writer.write(rateIndex, 4)
        writer.write(channels, 4)
        writer.write(0, 3)
        if channels == 0 { AudioSpecificConfig.copyProgramConfig(from: &frame, alignedTo: 0, to: &writer) }
        if frame.hasFailed { return nil }
        self.init(writer.bytes)
    }

    /// Copies a program_config_element (§4.4.1.1). Its byte alignment counts from bit `origin` of the reader.
    private static func copyProgramConfig(
        from reader: inout BitReader, alignedTo origin: Int, to writer: inout BitWriter
    ) {
        writer.copy(10, from: &reader)
        // Counts of front, side, back, LFE, data and coupling elements, and the size of an entry of each.
        var entryBitCount = 0
        for (countSize, entrySize) in [(4, 5), (4, 5), (4, 5), (2, 4), (3, 4), (4, 5)] {
            entryBitCount += writer.copy(countSize, from: &reader) * entrySize
        }
        for mixdownSize in [4, 4, 3] where writer.copy(1, from: &reader) == 1 {
            writer.copy(mixdownSize, from: &reader)
        }
        writer.copy(entryBitCount, from: &reader)
        reader.skip((origin - reader.position) & 7)
        writer.align()
        let commentByteCount = writer.copy(8, from: &reader)
        writer.copy(commentByteCount * 8, from: &reader)
    }

    /// `payload`, a raw frame, in ADTS framing (ISO/IEC 13818-7 §6.2); `nil` when it is too long for that. A layout that
    /// is not standard is described in every frame, so that a receiver can join at any time.
    func adtsFrame(_ payload: UnsafeRawBufferPointer) -> [UInt8]? {
        let hasOwn = payload.first.map { Int($0 >> 5) } == AudioSpecificConfig.programConfigElement
        let layout = hasOwn ? [] : programConfig
        let length = 7 + layout.count + payload.count
        guard length < 1 << 13 else { return nil }
        var header = BitWriter()
        header.write(0xFFF1, 16)
        header.write(objectType - 1, 2)
        header.write(rateIndex, 4)
        header.write(channels, 4)
        header.write(length, 17)
        // Variable bit rate, one raw data block.
        header.write(0x7FF << 2, 13)
        return header.bytes + layout + payload
    }
}
