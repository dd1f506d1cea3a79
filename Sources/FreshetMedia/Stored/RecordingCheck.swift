package import FreshetCore
import FreshetThreads

/// Tells what recordings cover, and what they lack.
package struct RecordingCheck {
    /// The sentence on each recording that has a gap.
    package private(set) var complaints: [String] = []
    /// The files of the recordings that have several, and their indexes.
    package private(set) var segmentPaths: Set<String> = []
    /// True unless a folder has nothing to play but such files.
    package private(set) var hasOthers = true

    /// True for an index, and for a file that is named like media or was recorded.
    package static func isFileOfRecording(_ path: String) -> Bool { RecordingSurvey.isFileOfRecording(path) }

    /// Calls `show` with the lines on the recordings of the folder, the index or the file at `path`.
    package init(_ path: String, show: (String) -> Void) throws(StageError) {
        let survey = try RecordingSurvey(path)
        let isFolder = FolderListing.isFolder(path)
        hasOthers = survey.hasOthers || survey.recordings.isEmpty
        for var recording in survey.recordings {
            // The only file's own fault says more than a gap.
            if !isFolder, recording.files.count == 1, !recording.files[0].hasRecord {
                recording.files = [try FileScan().read(recording.files[0].path)]
            }
            recording.scan(recording.files.indices)
            if recording.files.count > 1 {
                segmentPaths.formUnion(recording.files.map(\.path))
            } else {
                hasOthers = true
            }
            describe(recording, show)
        }
    }

    private mutating func describe(_ recording: StoredRecording, _ show: (String) -> Void) {
        let files = RecordedFile.countText(
            recording.files.count, byteCount: recording.files.reduce(0) { $0 + $1.byteCount })
        let length = Nanoseconds.milliseconds(recording.milliseconds + 500).clockText
        let span = recording.span.map { span in
            let ends = [span.lowerBound, span.upperBound].map { WallTime(milliseconds: $0).localText }
            return "covers \(ends[0]) to \(ends[1]), and "
        }
        show("\(recording.name) \(span ?? "")plays for \(length) in \(files)")
        var tally = GapTally()
        for (gap, path, offset) in recording.gaps {
            tally.add(gap)
            let place = recording.files.count == 1 ? "" : gap.to == 0 ? " (before \(path))" : " (in \(path))"
            show("\(gap.isLoss ? "gap" : "pause") \(gap.summary(offset: offset))\(place)")
        }
        if let last = recording.files.last, WriterLock.isHeld(path: last.path) {
            show("\(last.path) is still being written")
        }
        let verdict = tally.verdict(on: recording.name, namesLast: false)
        if tally.count > 0 { complaints.append(verdict) }
        show(verdict)
    }
}
