import CFFmpeg
import FreshetCore

/// Makes one stream of the entries of a playlist: their times go on, and an entry without audio gets silence.
struct EntryJoiner {
    /// So many events are read ahead to find where an entry starts.
    private static let lookaheadLimit = 256
    /// The first picture that is shown is among so many.
    private static let reorderCount = 4

    /// The audio of the first entry that has any. Players of the list can follow only its codecs.
    var firstAudio: [MediaTrack]?
    /// The events that are ready.
    var events: ArraySlice<FrameEvent> = []
    private let matchesAudio: Bool
    private var clock: PlaylistClock
    private var audio = AudioJoiner()
    /// Removes the jumps of the entry's own clock.
    private var timeline = Timeline()
    private var format = MediaFormat([], .init())
    /// Where the list and its current entry begin.
    private var origin: Int64?
    private var entryStart: Int64 = 0

    /// A joiner whose first entry begins at `clock`, in ticks of 27 MHz, or keeps its own times. Unless it `matchesAudio`,
    /// each entry has only its own audio.
    init(continuing clock: Int64?, matchesAudio: Bool) {
        self.clock = PlaylistClock(continuing: clock)
        self.matchesAudio = matchesAudio
    }

    /// How long the entries so far last.
    var played: Nanoseconds { Nanoseconds(((clock.end ?? 0) - (origin ?? clock.end ?? 0)) / 27 &* 1000) }

    /// Reads the first events of an entry, until each of its tracks has shown where it starts. They are appended to
    /// `early`, also before a failure.
    static func lookAhead(in reader: FrameReader, into early: inout [FrameEvent]) throws(StageError) {
        var awaited: [Int: Int]?
        while awaited?.isEmpty != true, early.count < lookaheadLimit, let event = try reader.next() {
            early.append(event)
            if case .format(let format) = event {
                if early.contains(where: \.isFrame) { return }
                // The first frame may have changed a track.
                early = early.filter { $0.format == nil } + [event]
                let played = format.tracks.enumerated().filter { $1.movesClock && $1.isKnown }
                awaited = Dictionary(uniqueKeysWithValues: played.map { ($0, $1.isVideo ? reorderCount : 1) })
            } else if case .frame(let sample) = event, let count = awaited?[sample.track] {
                awaited?[sample.track] = count > 1 ? count - 1 : nil
            }
        }
    }

    /// Ends the last entry, and begins the one whose first events are `early`.
    mutating func begin(with early: [FrameEvent]) throws(StageError) {
        try finishEntry()
        timeline = Timeline()
        entryStart = clock.begin(start(of: early), after: audio.end)
        origin = origin ?? entryStart
        var isNewEntry = true
        for event in early {
            if case .format(let next) = event {
                begin(next, isNewEntry: exchange(&isNewEntry, with: false))
            } else {
                try append(event)
            }
        }
    }

    /// Adds the entry's next event.
    mutating func append(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .notice: events.append(event)
        case .format(let next): begin(next, isNewEntry: false)
        case .frame(let sample):
            let track = format.tracks[sample.track]
            timeline.place(sample)
            track.ffmpeg.move(sample.packet, in: track.timeBase, by: clock.offset, .ticks27M)
            if track === format.tracks.first(where: \.isVideo), track.movesClock {
                clock.spread(sample, of: track)
            }
            let frames: [Sample] =
                if track.isAudio {
                    try audio.frames(for: sample)
                } else if track.movesClock {
                    try audio.silence(upTo: max(entryStart, track.ticks(sample.packet.pointee.dts))) + [
                        sample
                    ]
                } else {
                    [sample]
                }
            if track.movesClock, !frames.isEmpty { clock.note(sample, of: track) }
            events += frames.map(FrameEvent.frame)
        }
    }

    /// Completes the silence of an entry that has ended.
    mutating func finishEntry() throws(StageError) {
        if let end = clock.videoEnd { events += try audio.silence(upTo: end).map(FrameEvent.frame) }
    }

    private func start(of early: [FrameEvent]) -> PlaylistClock.Start {
        var start = PlaylistClock.Start()
        var first: MediaFormat?
        for event in early {
            if case .format(let next) = event {
                guard first == nil else { break }
                first = next
            }
            guard case .frame(let sample) = event, let track = first?.tracks[sample.track], track.movesClock
            else {
                continue
            }
            let shown = track.ticks(sample.packet.pointee.pts)
            if track.isAudio {
                start.audio = min(start.audio ?? shown, shown)
                if AudioJoiner.frameTicks(of: track) == nil { start.isAudioJoined = false }
            } else {
                start.video = min(start.video ?? shown, shown)
                start.videoTick = track.ticks(1)
            }
        }
        start.isAlike = first?.tracks.elementsEqual(format.tracks) { $0.isCoded(like: $1) } ?? false
        return start
    }

    private mutating func begin(_ own: MediaFormat, isNewEntry: Bool) {
        timeline.begin(own)
        let ownAudio = own.tracks.filter(\.isAudio)
        if firstAudio == nil, ownAudio.contains(where: \.isKnown) { firstAudio = ownAudio }
        var medium = own.medium
        medium.startMicroseconds += clock.offset / 27
        medium.mayJump = false
        medium.playlistAudio = matchesAudio ? firstAudio ?? [] : nil
        let silent = ownAudio.isEmpty && matchesAudio ? silentTracks() : []
        format = MediaFormat(own.entries + silent.map { .init(track: $0) }, medium)
        audio.begin(format, firstSilent: own.tracks.count, isNewEntry: isNewEntry)
        events.append(.format(format))
    }

    /// The audio tracks for an entry that has none: the last ones, or the list's first, or AAC.
    private mutating func silentTracks() -> [MediaTrack] {
        guard let firstAudio, let ffmpeg = firstAudio.first?.ffmpeg else { return [] }
        for tracks in [format.tracks.filter(\.isAudio), firstAudio] {
            let possible = tracks.filter { $0.isKnown && audio.canSilence($0) }
            if !possible.isEmpty { return possible }
        }
        return SilentFrame.usualTrack(ffmpeg).map { [$0] } ?? []
    }
}
