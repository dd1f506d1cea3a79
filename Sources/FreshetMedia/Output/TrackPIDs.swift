/// Gives each track of a program a PID, which the track keeps through pauses, reconnections and backups.
///
/// A PID also keeps its codec, because some receivers do not notice another one on it. A PID of subtitles also keeps
/// its language.
struct TrackPIDs {
    private static let first: Int32 = 0x100

    /// The track that each PID from the first on has carried last. An entry is added only when all of its codec are in use.
    private var owners: [MediaTrack] = []

    /// The PIDs of `tracks`.
    mutating func assign(_ tracks: [MediaTrack]) -> [Int32] {
        let predecessors = TrackIdentity.predecessors(of: tracks, in: owners) {
            $0.codec == $1.codec && ($0.isPlayed || $0.identity.language == $1.identity.language)
        }
        return zip(tracks, predecessors).map { track, predecessor in
            if let predecessor { owners[predecessor] = track } else { owners.append(track) }
            return TrackPIDs.first + Int32(predecessor ?? owners.count - 1)
        }
    }
}
