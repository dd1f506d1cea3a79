import FreshetCore
import FreshetWire

/// Finds a video or audio track of a live input that has stopped while other data still arrives.
///
/// A track counts only after it has delivered some frames on this connection. So one that is still absent after
/// reopening, or a still image, is never reported. One watch serves all connections of an input.
package final class TrackWatch {
    private struct Track {
        /// What a notice calls it; `nil` for one that is not watched.
        var name: String?
        var frameCount = 0
        var lastSeen = Nanoseconds.zero
    }

    /// The timeout doubles after each report. A connection that lasts for the longest one resets it.
    private static let timeouts = Nanoseconds.seconds(10)...Nanoseconds.seconds(640)
    /// A longer pause of the whole input, or of its reader, counts as this much.
    private static let longestStep = Nanoseconds.seconds(1)
    private static let leastFrameCount = 10

    private var tracks: [Track] = []
    private var timeout = Doubling(timeouts)
    /// For how long data has arrived on this connection, and when it last did.
    private var clock = Nanoseconds.zero
    private var lastArrival: Instant?

    /// A watch of no connection.
    package init() {}

    /// A new connection begins. Of a transport stream that is not demuxed, all video counts as one track, and so does
    /// all MPEG and AAC audio.
    func begin(isTransportStream: Bool) {
        tracks = isTransportStream ? [Track(name: "video"), Track(name: "audio")] : []
        (clock, lastArrival) = (.zero, nil)
    }

    /// Takes an event of a demuxed input.
    func take(_ event: FrameEvent, now: Instant) {
        if case .frame(let sample) = event { return takeFrame(ofTrack: sample.track, now: now) }
        guard case .format(let format) = event else { return }
        tracks = format.tracks.enumerated().map { index, track in
            let name = track.isPlayed && !track.isAttachedPicture ? track.kindName : nil
            return index < tracks.count && tracks[index].name == name ? tracks[index] : Track(name: name)
        }
    }

    /// Takes packets of a transport stream.
    func take(packets: RawSpan, now: Instant) {
        advance(to: now)
        for offset in stride(from: 0, to: packets.byteCount, by: TSPacket.byteCount) {
            guard let packet = TSPacket(parsing: packets, at: offset), packet.flags.contains(.startsUnit),
                packet.scrambling == 0,
                let header = PESHeader(
                    parsing: packets.extracting(offset + packet.payloadOffset..<offset + TSPacket.byteCount))
            else { continue }
            if header.isVideo || header.isAudio { takeFrame(ofTrack: header.isVideo ? 0 : 1, now: now) }
        }
    }

    /// Takes a frame of track number `index`.
    func takeFrame(ofTrack index: Int, now: Instant) {
        advance(to: now)
        guard index < tracks.count else { return }
        tracks[index].frameCount += 1
        tracks[index].lastSeen = clock
    }

    private func advance(to now: Instant) {
        clock = clock + min(now - (lastArrival ?? now), TrackWatch.longestStep)
        lastArrival = now
    }

    /// True when video has come on this connection, and no audio.
    package var isVideoAlone: Bool {
        tracks.contains { $0.name == "video" && $0.frameCount > 0 }
            && !tracks.contains { $0.name == "audio" && $0.frameCount > 0 }
    }

    /// Says, once for a connection, which track has stopped; `nil` when none has.
    package func takeStop() -> String? {
        let stopped = tracks.firstIndex {
            $0.name != nil && $0.frameCount >= TrackWatch.leastFrameCount
                && clock - $0.lastSeen >= timeout.value
        }
        guard let stopped, let name = tracks[stopped].name else { return nil }
        let report = "no \(name) came for \(timeout.value.count / 1_000_000_000) s"
        let hasLasted = tracks[stopped].lastSeen >= TrackWatch.timeouts.upperBound
        if hasLasted { timeout.reset() } else { timeout.double() }
        tracks = []
        return report
    }
}
