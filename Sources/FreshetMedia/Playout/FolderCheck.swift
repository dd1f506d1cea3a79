package import FreshetCore

/// Goes through a folder as a pass of it would, without playing anything.
package enum FolderCheck {
    /// True when there is a folder at `path`.
    package static func isFolder(_ path: String) -> Bool { FolderListing.isFolder(path) }

    /// Calls `show` with a line for each file of the folder at `path` that plays, and for what is left out, in their order.
    /// Returns how many files play, beside those that are `skipped`.
    package static func run(_ path: String, skipping skipped: Set<String> = [], show: (String) -> Void)
        throws(StageError) -> Int
    {
        var options = MediaInput.Options(location: path)
        options.namedFileLimit = .max
        options.subtitles = .auto
        let opener = try InputOpener(options)
        let walk = PlaylistWalk([.init(location: path)], name: path, start: 0, opener: opener)
        walk.skippedPaths = skipped
        var count = 0
        while true {
            let entry = try walk.nextEntry()
            while let notice = opener.notices.popFirst() { show(notice) }
            guard let entry else { return count }
            do throws(StageError) {
                show("\(entry.playing.location) plays: \(entry.summary(tracks: try tracks(of: entry)))")
                count += 1
            } catch { try walk.noteFailure(error, isAtOpening: true) }
        }
    }

    /// Throws unless `entry` has a frame, or is a picture that can be decoded.
    private static func tracks(of entry: PlaylistWalk.Entry) throws(StageError) -> [MediaTrack] {
        switch entry.content {
        case .picture(let picture, _):
            _ = try picture.decode(FFmpeg.load())
            return []
        case .frames(let reader):
            return try EntryHead(of: reader, location: entry.playing.location).format.tracks
        }
    }
}
