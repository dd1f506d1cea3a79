import FreshetCore

/// An input that was opened.
struct OpenedInput {
    enum Source {
        /// A transport stream that passes as it is.
        case stream(TransportStreamInput)
        case frames(FrameReader)
        /// The members of a playlist or a folder.
        case list([Playlist.Member])
        case picture(StillPicture)
        /// The input ends before the start that was asked for.
        case pastEnd
    }

    var source: Source
    /// True when it has said how long it is.
    var isFinite = false
    /// True when reading never waits.
    var isLocal = false
    /// How its data arrives.
    var delivery = Delivery.stored
    /// The names of FFmpeg's options that its protocol has taken.
    var protocolOptions: Set<String> = []
    /// What a list has that is guessed, left out or without effect.
    var notices: [String] = []
    var listState = Playlist.State.whole
    /// How long all of it plays, where that is known.
    var lengthMicroseconds: Int64?
    /// For the frames of a transport stream that begins at a keyframe: how long before the start that is decoded.
    var prerollMicroseconds: Int64?
    /// The location that has led to it, past any playlists of one entry.
    var location = ""
    /// The picture file that music has in its tags.
    var coverArt: [UInt8]?

    var members: [Playlist.Member]? { if case .list(let members) = source { members } else { nil } }

    /// The names of those `options` that have no effect on it.
    func unused(_ options: NamedValues) -> [String] {
        var used = protocolOptions
        if case .frames(let reader) = source {
            guard let taken = reader.usedOptions else { return [] }
            used.formUnion(taken)
        }
        return options.map(\.name).filter { !used.contains($0) }
    }
}
