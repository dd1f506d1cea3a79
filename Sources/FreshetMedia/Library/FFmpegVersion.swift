import CFFmpeg

/// What other modules must know of the FFmpeg that this program was built for. Nothing here loads it.
package enum FFmpegVersion {
    /// True since FFmpeg 8.1, which reads the options of an SRT URL like those of its command line.
    package static var hasGenericURLParser: Bool {
        (LIBAVFORMAT_VERSION_MAJOR, LIBAVFORMAT_VERSION_MINOR) >= (62, 12)
    }

    /// True since FFmpeg 6.1, which reads HEVC, AV1 and VP9 of Enhanced RTMP.
    package static var readsHEVCInFLV: Bool {
        (LIBAVFORMAT_VERSION_MAJOR, LIBAVFORMAT_VERSION_MINOR) >= (60, 16)
    }

    /// True since FFmpeg 7.1, which can turn a fragmented MP4 into an ordinary one at its end.
    package static var writesHybridMP4: Bool {
        (LIBAVFORMAT_VERSION_MAJOR, LIBAVFORMAT_VERSION_MINOR) >= (61, 7)
    }

    /// True since FFmpeg 8.0, which also reads the audio codecs and the several tracks of Enhanced RTMP v2.
    package static var readsEnhancedFLV: Bool { LIBAVFORMAT_VERSION_MAJOR >= 62 }
}
