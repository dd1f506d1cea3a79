import CFFmpeg

/// Reads the sample rate and channel layout that MPEG audio, AC-3 and E-AC-3 repeat in the header of every frame.
enum AudioHeaders {
    /// True for the codecs that are read here.
    static func reads(_ codec: AVCodecID) -> Bool {
        [AV_CODEC_ID_MP2, AV_CODEC_ID_MP3, AV_CODEC_ID_AC3, AV_CODEC_ID_EAC3].contains(codec)
    }

    /// The codec of `frame`. A PMT does not tell the layers of MPEG audio apart, and not always AC-3 from E-AC-3.
    static func codec(of frame: UnsafeRawBufferPointer) -> AVCodecID? {
        guard signature(of: frame) != nil else { return nil }
        if frame[0] == 0xFF { return frame[1] & 0x06 == 0x02 ? AV_CODEC_ID_MP3 : AV_CODEC_ID_MP2 }
        return frame[5] >> 3 > 10 ? AV_CODEC_ID_EAC3 : AV_CODEC_ID_AC3
    }

    /// Bytes that differ when sample rate or layout do; `nil` when `frame` does not tell.
    static func signature(of frame: UnsafeRawBufferPointer) -> [UInt8]? {
        guard frame.count >= 8 else { return nil }
        if frame[0] == 0xFF, frame[1] >= 0xE0 {
            // ISO/IEC 11172-3 §2.4.1.3: version and layer, sample rate, and whether it is mono.
            return [frame[1] & 0x1E, frame[2] & 0x0C, frame[3] >> 6 == 3 ? 1 : 2]
        }
        guard frame[0] == 0x0B, frame[1] == 0x77 else { return nil }
        // ATSC A/52 §E.1.2.2: fscod, acmod and lfeon of E-AC-3, in the first independent substream.
        if frame[5] >> 3 > 10 { return frame[2] & 0x78 == 0 ? [frame[4] & 0xCF] : nil }
        // §5.3.2: in AC-3, mix levels and the surround mode may stand between acmod and lfeon.
        let mode = frame[6] >> 5
        let between = (mode & 1 != 0 && mode != 1 ? 2 : 0) + (mode & 4 != 0 ? 2 : 0) + (mode == 2 ? 2 : 0)
        return [frame[4] >> 6, mode, frame[6] >> (4 - between) & 1]
    }
}
