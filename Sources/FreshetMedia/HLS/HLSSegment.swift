package import FreshetCore

/// A media segment of HLS: MPEG-TS that begins with a PAT and a PMT (RFC 8216 §3.2).
package struct HLSSegment: Sendable {
    /// The target duration. It is the same for every stream, so no restart or change of the encoder can change it.
    package static let targetMilliseconds = 2000

    /// What a master playlist says of segments.
    package struct Format: Sendable {
        /// The picture's size; 0 without video.
        package var width = 0, height = 0
        /// The codec strings of RFC 6381; `nil` if a track has none.
        package var codecs: String?
        /// The channels of CEA-608 that its video has had so far, from 1.
        package var captionChannels: Set<Int> = []
    }

    /// Its tracks.
    package var format = Format()
    /// Counts the cuts of its segmenter. The segments of all variants with one index have the same content.
    package var cutIndex = 0
    /// How many of its bytes are coded pictures.
    package var videoByteCount = 0
    /// When its first frame has reached the channel; `nil` if that was transcoded.
    package var arrival: Instant?
    /// The transport stream.
    package var bytes: [UInt8]
    /// How long it plays. Rounded to seconds, that is at most the target duration (§4.3.3.1).
    package var milliseconds: Int
    /// True when a player can start with its first frame.
    package var startsWithKeyframe: Bool
    /// True when it does not continue the segment before it (§4.3.2.3).
    package var isDiscontinuous: Bool

    /// A segment of `bytes`.
    package init(bytes: [UInt8], milliseconds: Int, startsWithKeyframe: Bool, isDiscontinuous: Bool) {
        self.bytes = bytes
        self.milliseconds = milliseconds
        self.startsWithKeyframe = startsWithKeyframe
        self.isDiscontinuous = isDiscontinuous
    }
}
