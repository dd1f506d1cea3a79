/// The sizes of a decoder's buffers, in bytes. A transport stream must not overflow them (ISO/IEC 13818-1 §2.4.2.6).
package enum DecoderBufferSize {
    /// MPEG audio, and AAC of up to two channels (ISO/IEC 13818-1 §2.4.2.3).
    package static let mpegAudio = 3584
    /// AAC of up to eight channels.
    package static let surroundAAC = 8976
    /// AC-3, E-AC-3 and DTS in DVB (ETSI TS 101 154 §4.1.8.20).
    package static let ac3 = 5696
    package static let dts = 9088
    /// The most that MPEG-2 video may have at Main Level and at High Level (ISO/IEC 13818-2 table 8-13).
    private static let mpegVideo = (main: 229_376, high: 1_222_656)

    /// That of the audio whose PES packet begins with `bytes`; `nil` for another codec.
    package static func ofAudio(in bytes: RawSpan) -> Int? {
        guard let start = dataOffset(in: bytes, needing: 4) else { return nil }
        let header = bytes.uint32(at: start)
        if header >> 16 == 0x0B77 { return ac3 }
        if header == 0x7FFE_8001 { return dts }
        // ADTS has the sync word of MPEG audio with layer 0, and then its channel configuration.
        if header >> 16 & 0xFFF6 == 0xFFF0 {
            return (1...2).contains(header >> 6 & 7) ? mpegAudio : surroundAAC
        }
        let isLATM = header >> 21 == 0x2B7
        return header >> 21 == 0x7FF || isLATM ? mpegAudio : nil
    }

    /// That of MPEG-1 or MPEG-2 video, if its PES packet begins with `bytes` and has a sequence header first.
    package static func ofMPEGVideo(in bytes: RawSpan) -> Int? {
        guard let start = dataOffset(in: bytes, needing: 12), bytes.uint32(at: start) == 0x1B3 else {
            return nil
        }
        let fields = bytes.uint32(at: start + 8)
        let stated = Int(fields >> 3 & 0x3FF) * 2048
        // An encoder that states no bit rate has not kept to the size that it states either.
        guard fields >> 14 == 0x3FFFF else { return stated }
        return max(stated, bytes.uint32(at: start + 4) >> 20 <= 720 ? mpegVideo.main : mpegVideo.high)
    }

    /// Where the PES header at the start of `bytes` ends, if `byteCount` bytes follow it.
    private static func dataOffset(in bytes: RawSpan, needing byteCount: Int) -> Int? {
        guard let start = PESHeader(parsing: bytes)?.headerByteCount else { return nil }
        return start + byteCount <= bytes.byteCount ? start : nil
    }
}

extension ElementaryStream {
    /// True for MPEG-1 and MPEG-2 video.
    package var isMPEGVideo: Bool { streamType == 1 || streamType == 2 }
}
