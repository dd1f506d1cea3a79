import FreshetWire

/// A kind of track that ETSI TR 101 290 exempts from a limit.
enum TrackExemption {
    /// Audio whose language descriptor has a type above 0, such as an audio description. It may pause for any time (1.6).
    case intermittentAudio
    /// Video that may have still pictures, whose PTS need not recur (2.5).
    case stillPictures

    /// What the descriptors of `stream` declare (ISO/IEC 13818-1 §2.6); `nil` for an ordinary track.
    init?(_ stream: borrowing ElementaryStream) {
        func has(tag: UInt8, offset: Int, mask: UInt8) -> Bool {
            var isSet = false
            Descriptors.forEach(tag, in: stream.descriptors) {
                if $0.byteCount > offset, $0.uint8(at: offset) & mask != 0 { isSet = true }
            }
            return isSet
        }
        switch stream.streamType {
        // MPEG-1 and MPEG-2 video, H.264 and HEVC each have a descriptor with a flag for still pictures.
        case 0x01, 0x02, 0x10, 0x1B, 0x24, 0x33:
            guard
                has(tag: 0x02, offset: 0, mask: 0x01) || has(tag: 0x28, offset: 3, mask: 0x80)
                    || has(tag: 0x38, offset: 12, mask: 0x40)
            else { return nil }
            self = .stillPictures
        default:
            guard has(tag: 0x0A, offset: 3, mask: 0xFF) else { return nil }
            self = .intermittentAudio
        }
    }
}
