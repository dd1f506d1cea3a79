import CFFmpeg

/// What a track is to a viewer, whatever its coding. Tracks of one identity are told apart by their order.
struct TrackIdentity: Equatable {
    /// What a track is for.
    enum Role {
        case main
        /// Commentary, or a version for the hard of hearing.
        case alternative
        /// Audio description.
        case description
    }

    let kind: AVMediaType
    /// The code of ISO 639-2; `nil` where it is not stated.
    let language: String?
    let role: Role

    init(_ track: MediaTrack) {
        kind = track.kind
        let stated = track.attributes.metadata.value("language")?.lowercased()
        language = stated == "und" ? nil : stated
        let flags = track.attributes.disposition
        // DVB broadcasters also mark audio description by these codes in place of a language.
        if flags & (AV_DISPOSITION_VISUAL_IMPAIRED | AV_DISPOSITION_DESCRIPTIONS) != 0 || stated == "qad"
            || stated == "nar"
        {
            role = .description
        } else {
            role =
                flags & (AV_DISPOSITION_COMMENT | AV_DISPOSITION_HEARING_IMPAIRED) != 0 ? .alternative : .main
        }
    }

    /// The main one of the `audio` tracks: the default, or else the first. One with another role comes last.
    static func main(among audio: [MediaTrack]) -> MediaTrack? {
        let ordinary = audio.filter { $0.identity.role == .main }
        return ordinary.first { $0.attributes.disposition & AV_DISPOSITION_DEFAULT != 0 } ?? ordinary.first
            ?? audio.first { $0.identity.role == .alternative } ?? audio.first
    }

    /// For each of `tracks`, the index of the one in `earlier` that it continues: the same track, else the one on the
    /// same track of a playlist, else the next one of its identity, else the next one of its kind. Only tracks that `fit`
    /// each other are paired.
    static func predecessors(
        of tracks: [MediaTrack], in earlier: [MediaTrack],
        fit: (MediaTrack, MediaTrack) -> Bool = { _, _ in true }
    ) -> [Int?] {
        let rules: [(MediaTrack, MediaTrack) -> Bool] = [
            { $0 === $1 },
            { $0.attributes.list != nil && $0.attributes.list?.number == $1.attributes.list?.number },
            { $0.identity == $1.identity },
            { $0.kind == $1.kind && $0.identity.role == $1.identity.role }, { $0.kind == $1.kind },
        ]
        var found = [Int?](repeating: nil, count: tracks.count)
        var free = Array(earlier.indices)
        for rule in rules {
            for (index, track) in tracks.enumerated() where found[index] == nil {
                let match = free.firstIndex { rule(track, earlier[$0]) && fit(track, earlier[$0]) }
                found[index] = match.map { free.remove(at: $0) }
            }
        }
        return found
    }
}
