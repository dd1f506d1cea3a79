import CFFmpeg

/// What other modules must know of the FFmpeg that this program was built for. Nothing here loads it.
package enum FFmpegVersion {
    /// True since FFmpeg 8.1, which reads the options of an SRT URL like those of its command line.
    package static var hasGenericURLParser: Bool {
        (LIBAVFORMAT_VERSION_MAJOR, LIBAVFORMAT_VERSION_MINOR) >= (62, 12)
    }
}
