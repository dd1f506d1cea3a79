import FreshetCore
import FreshetThreads

/// The part of a stored recording that is to be copied: its files, where it begins and ends, and the gaps within it.
/// Times are in milliseconds.
struct Excerpt {
    /// Less than this may be missing at its ends: times of day are no more exact.
    private static let tolerance: Int64 = 1000

    /// Its gaps, each by its distance from the start.
    private(set) var gaps: [RecordingGap] = []

    /// Turns the input of `options` into the files of an excerpt. `nil` where it is no recording, or one file that needs no
    /// time of day; then only an offset is set.
    init?(_ options: inout MediaInput.Options) throws(StageError) {
        let start = try options.excerptStart.map { text throws(StageError) in try ExcerptStart(text) }
        options.start = start?.offset ?? options.start
        let path = options.location
        let isList =
            FolderListing.isFolder(path) || MediaInput.isFile(path) && IndexFormat(path: path).isWritten
        let isWanted = start != nil || options.gaps?.isRecorded == true && options.start == .zero
        guard isWanted, isList || start?.mayBeTime == true && MediaInput.isFile(path),
            options.furtherLocations.isEmpty,
            options.rounds == 1, !options.fileRule.isConfined
        else {
            try start?.requireOffset(in: path)
            return nil
        }
        let survey = try RecordingSurvey(path)
        if start != nil, survey.recordings.count > 1,
            survey.recordings.contains(where: { $0.files.count > 1 }) || start?.offset == nil
        {
            let names = survey.recordings.prefix(3).map(\.name).joined(separator: ", ")
            throw .usage(
                "\(path) has \(survey.recordings.count) recordings, such as \(names); give the index or the file of one"
            )
        }
        guard survey.recordings.count == 1, var recording = survey.recordings.first,
            start != nil || !survey.hasOthers
        else {
            try start?.requireOffset(in: path)
            return nil
        }
        // Files that neither an index nor a mark describes tell their lengths only when they are read.
        let isScanned = isList && recording.files.contains { !$0.hasRecord && $0.duration == .zero }
        if isScanned { recording.scan(recording.files.indices) }
        let time = try start?.time(in: recording, duration: options.duration)
        if !isList, time == nil { return nil }
        let duration = options.duration.map { $0.count / 1_000_000 }
        let first = time.map(recording.offset) ?? options.start.count / 1_000_000
        let end = duration.map { duration in
            time.map { recording.offset(of: $0 + duration) } ?? first + duration
        }
        guard first < min(end ?? .max, recording.milliseconds) else {
            guard let time else {
                throw .startPastEnd(of: path, start: first * 1000, length: recording.milliseconds * 1000)
            }
            throw .failure(
                "\(path) has nothing of the time from \(WallTime(milliseconds: time).localText) on that was asked for"
            )
        }
        let (indices, skipped) = recording.files(from: first, to: end)
        if !isScanned { recording.scan(indices) }
        takeGaps(of: recording, from: first, to: end, times: time.map { ($0, duration) })
        let paths = recording.files[indices].map(\.path)
        (options.location, options.furtherLocations) = (paths[0], Array(paths.dropFirst()))
        // A file that begins with a cut has its zero there. Any other has it at its first frame that is shown.
        let cut = recording.files[indices.clamped(to: 1..<Int.max)].filter { $0.hasRecord && $0.gaps.isEmpty }
        options.segmentLengths = Dictionary(cut.map { ($0.path, $0.milliseconds) }, uniquingKeysWith: min)
        options.start = .milliseconds(first - skipped)
        options.duration = end.map { .milliseconds($0 - first) }
        (options.isDemuxed, options.fillsTracks) = (true, false)
    }

    /// An excerpt that was asked for by `times` also lacks what the recording does not have at its ends.
    private mutating func takeGaps(
        of recording: StoredRecording, from first: Int64, to end: Int64?,
        times: (start: Int64, duration: Int64?)?
    ) {
        let length = min(end ?? .max, recording.milliseconds) - first
        let wanted = times.map { times in times.start..<(times.duration.map { times.start + $0 } ?? .max) }
        func add(_ cause: GapCause, _ absence: Range<Int64>, at offset: Int64) {
            guard let missing = wanted.map({ absence.clamped(to: $0) }), missing.count >= Self.tolerance
            else { return }
            gaps.append(RecordingGap(cause: cause, length: Int64(missing.count), from: offset))
        }
        if let span = recording.span { add(.restart, 0..<span.lowerBound, at: 0) }
        for (gap, _, offset) in recording.gaps where gap.isLoss {
            let (from, to) = (offset + gap.from - first, offset + gap.to - first)
            if to > 0, from < length || end == nil {
                gaps.append(RecordingGap(cause: gap.cause, length: gap.length, from: max(0, from)))
            } else if let time = gap.time {
                add(gap.cause, time..<time + gap.length, at: min(max(0, from), length))
            } else if first == 0, from == 0 {
                gaps.append(gap)
            }
        }
        if let span = recording.span, times?.duration != nil {
            add(.restart, span.upperBound..<Int64.max, at: length)
        }
    }
}

extension StoredRecording {
    /// How long it plays before the Unix milliseconds `time`.
    fileprivate func offset(of time: Int64) -> Int64 {
        guard let index = files.lastIndex(where: { $0.time ?? .max <= time }) else { return 0 }
        let file = files[index]
        var offset = time - (file.time ?? time)
        for gap in file.gaps where gap.to > 0 {
            guard let start = gap.time else { continue }
            if time < start + gap.length {
                offset = min(offset, gap.to)
                break
            }
            offset = gap.to + time - start - gap.length
        }
        return files[..<index].reduce(0) { $0 + $1.milliseconds } + min(offset, file.milliseconds)
    }

    /// The files that play from `start` to `end`, and how long the ones before them play. The next one is among them, since
    /// it may have the last audio.
    fileprivate func files(from start: Int64, to end: Int64?) -> (indices: Range<Int>, skipped: Int64) {
        var (first, skipped) = (0, 0 as Int64)
        while first < files.count - 1, skipped + files[first].milliseconds <= start {
            skipped += files[first].milliseconds
            first += 1
        }
        var (last, played) = (first, skipped)
        while last < files.count, played - 2000 < end ?? .max {
            played += files[last].milliseconds
            last += 1
        }
        return (first..<last, skipped)
    }
}
