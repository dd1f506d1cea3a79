import CFFmpeg

/// Removes the frames of one stream that an edit list hides, as far as the frames that are shown do not depend on them.
///
/// Hidden pictures that are needed keep their discard flag, which a decoder obeys. They are moved close before the next
/// picture, so that they take almost no time.
struct HiddenFrames {
    /// So much audio stays in front of the first frame that is heard: it primes the decoder.
    private static let primingMicroseconds: Int64 = 50_000
    /// The factor by which the times of hidden pictures are compressed.
    private static let compression: Int64 = 1000

    private var held: [Sample] = []
    private var heldByteCount = 0
    /// The decoding time of the last frame that was returned.
    private var lastDecode: Int64?

    /// Adds the next frame of `track`, and returns the frames to pass on.
    mutating func append(_ sample: Sample, of track: MediaTrack) -> [Sample] {
        if track.isVideo, sample.isKeyframe { removeHeld() }
        if sample.isHidden, heldByteCount < InterleaveLimits.byteCount {
            held.append(sample)
            heldByteCount += sample.bytes.count + InterleaveLimits.frameOverhead
            return []
        }
        let next = sample.packet.pointee.dts
        defer {
            removeHeld()
            lastDecode = next
        }
        guard track.isVideo else {
            guard track.isAudio, lastDecode == nil else { return [sample] }
            return held.filter {
                track.microseconds(next - $0.packet.pointee.dts) <= HiddenFrames.primingMicroseconds
            } + [sample]
        }
        // Between B-frames, hidden pictures are in their own places.
        guard held.first?.isKeyframe == true else { return held + [sample] }
        func compressed(_ time: Int64, by offset: Int) -> Int64 {
            time >= next ? time : next - max(Int64(offset), (next - time) / HiddenFrames.compression)
        }
        for (index, hidden) in held.enumerated() {
            let packet = hidden.packet
            packet.pointee.dts = compressed(packet.pointee.dts, by: held.count - index)
            packet.pointee.pts = compressed(packet.pointee.pts, by: 1)
            packet.pointee.duration = 1
        }
        return held + [sample]
    }

    private mutating func removeHeld() {
        held.removeAll()
        heldByteCount = 0
    }
}
