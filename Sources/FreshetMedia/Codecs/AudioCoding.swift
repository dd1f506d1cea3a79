import CFFmpeg

/// What a player sets its audio decoder up for. VLC does that once for each PID of AAC.
struct AudioCoding: Equatable {
    /// The sample rates of AAC by their index (ISO/IEC 14496-3 table 1.18).
    static let aacRates: [Int32] = [
        96000, 88200, 64000, 48000, 44100, 32000, 24000, 22050, 16000, 12000, 11025, 8000,
    ]

    let codec: AVCodecID
    let sampleRate: Int32
    let channelCount: Int32
    /// What an ADTS header says: the object type, the rate's index and the channel configuration. Empty for other codecs.
    private let header: [Int]

    /// The coding of the audio `track`.
    init(_ track: MediaTrack) {
        codec = track.codec
        sampleRate = track.parameters.pointee.sample_rate
        channelCount = track.parameters.pointee.ch_layout.nb_channels
        let stored = codec == AV_CODEC_ID_AAC ? AudioSpecificConfig(track.extradata) : nil
        header =
            (track.inBandConfiguration ?? stored).map { [$0.objectType, $0.rateIndex, $0.channels] } ?? []
    }

    /// The nearest coding that an encoder makes, and that every player knows. Of AAC that is AAC-LC.
    init(codec wanted: AVCodecID, sampleRate rate: Int32, channelCount count: Int32) {
        codec = SilentFrame.encoderName(for: wanted) == nil ? AV_CODEC_ID_AAC : wanted
        let rates: [Int32] =
            switch codec {
            case AV_CODEC_ID_AAC: AudioCoding.aacRates
            case AV_CODEC_ID_MP3: [8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100]
            case AV_CODEC_ID_MP2: [16000, 22050, 24000, 32000, 44100]
            case AV_CODEC_ID_OPUS: []
            default: [32000, 44100]
            }
        // Higher rates are only kept for AAC that has them already.
        sampleRate = rates.contains(rate) && (rate <= 48000 || codec == wanted) ? rate : 48000
        let isStereoAtMost = [AV_CODEC_ID_MP2, AV_CODEC_ID_MP3].contains(codec)
        channelCount = AudioCoding.commonChannelCount(near: count, isStereoAtMost: isStereoAtMost)
        let index = codec == AV_CODEC_ID_AAC ? AudioCoding.aacRates.firstIndex(of: sampleRate) : nil
        header = index.map { [channelCount] in [2, $0, Int(channelCount)] } ?? []
    }

    /// That of the nearest layout that every player knows: mono, stereo or 5.1.
    static func commonChannelCount(near count: Int32, isStereoAtMost: Bool) -> Int32 {
        if count <= 2 { return max(1, count) }
        return count > 8 || isStereoAtMost ? 2 : 6
    }

    /// The nearest coding that an encoder makes. For most audio that is its own.
    var encodable: AudioCoding {
        AudioCoding(codec: codec, sampleRate: sampleRate, channelCount: channelCount)
    }

    /// An encodable coding that a player of this one goes on with. For HE-AAC that has the same ADTS header.
    var successor: AudioCoding {
        guard codec == AV_CODEC_ID_AAC, header.count == 3, header[1] < AudioCoding.aacRates.count,
            header[2] > 0
        else { return encodable }
        return AudioCoding(
            codec: codec, sampleRate: AudioCoding.aacRates[header[1]], channelCount: Int32(header[2]))
    }
}
