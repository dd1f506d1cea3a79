internal import FreshetCore
internal import FreshetMedia
internal import FreshetWire

/// The media playlists of a stream and its renditions. The segments of one cut have the same sequence numbers and date in
/// all of them, as RFC 8216 §6.2.4 requires, whenever each playlist began.
struct PlaylistSet {
    /// A rendition's segment follows the source's within so many cuts.
    private static let labelCount = 64

    private var playlists: [Rendition: HLSPlaylist] = [.source: HLSPlaylist()]
    /// Those of the source's newest segments.
    private var labels: [(cutIndex: Int, label: HLSPlaylist.Label)] = []

    subscript(rendition: Rendition) -> HLSPlaylist { playlists[rendition] ?? HLSPlaylist() }

    /// Adds a segment of the source, which began at about `unixMilliseconds`.
    mutating func append(_ segment: HLSSegment, now: Instant, unixMilliseconds: Int) {
        let label = playlists[.source, default: HLSPlaylist()].append(
            segment, now: now, unixMilliseconds: unixMilliseconds)
        labels = labels.suffix(PlaylistSet.labelCount) + [(segment.cutIndex, label)]
    }

    /// Adds a segment of `rendition`, after the source's segment of the same cut.
    mutating func append(_ segment: HLSSegment, of rendition: Rendition, now: Instant) {
        guard let label = labels.last(where: { $0.cutIndex == segment.cutIndex })?.label else { return }
        playlists[rendition, default: HLSPlaylist()].append(segment, label, now: now)
    }

    /// The playlists for a viewer who may have only what has reached the channel from `time` on.
    func since(_ time: Instant) -> PlaylistSet {
        var limited = self
        if time > .zero { limited.updateEach { $0.removeSegments(before: time) } }
        return limited
    }

    /// Applies `change` to each playlist.
    mutating func updateEach(_ change: (inout HLSPlaylist) -> Void) {
        for rendition in Array(playlists.keys) { change(&playlists[rendition, default: HLSPlaylist()]) }
    }
}
