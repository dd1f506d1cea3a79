import CFFmpeg
import FreshetCore

/// Makes one stream of the entries of a playlist: their times go on, and the tracks that an entry lacks get frames.
struct EntryJoiner {
    /// Chooses the tracks of each entry.
    var tracks: ListTracks
    /// The events that are ready.
    var events: ArraySlice<FrameEvent> = []
    private var clock: PlaylistClock
    private var audio = AudioJoiner()
    /// Removes the jumps of the entry's own clock.
    private var timeline = Timeline()
    private var format = MediaFormat([], .init())
    private var layout = ListTracks.Layout()
    private var cover: CoverTrack?
    private var lastPicture: LastPicture?
    /// The numbers of the entry's own tracks that have paused or ended, and get silence or a still picture meanwhile.
    private var paused: Set<Int> = []
    /// False for an entry whose tracks are not interleaved, so that a track which is behind has not paused.
    private var fillsPauses = false
    /// Where the list and its current entry begin.
    private var origin: Int64?
    private var entryStart: Int64 = 0

    /// A joiner whose first entry begins at `clock`, in ticks of 27 MHz, or keeps its own times.
    init(continuing clock: Int64?, tracks: ListTracks) {
        self.clock = PlaylistClock(continuing: clock)
        self.tracks = tracks
        if tracks.mode == .steady { audio.longestGap = 2 * AudioJoiner.pauseLimit }
    }

    /// How long the entries so far last.
    var played: Nanoseconds { Nanoseconds(((clock.end ?? 0) - (origin ?? clock.end ?? 0)) / 27 &* 1000) }

    /// Ends the last entry, and begins the one with `head`. Music may get a `cover`. The tracks of a file that `isLocal`
    /// are interleaved by their times.
    mutating func begin(
        with head: EntryHead, segment: PlaylistClock.Segment?, cover: StillVideo?, isLocal: Bool
    ) throws(StageError) {
        try finishEntry()
        timeline = Timeline()
        fillsPauses = tracks.mode == .steady && isLocal
        let videoEnd = clock.videoEnd
        var start = head.start(after: format.tracks.dropLast(layout.copies.count))
        start.segment = segment
        entryStart = clock.begin(start, after: audio.end)
        // The pictures keep their rhythm, unless the entry before has had audio for much longer than video.
        let coverStart = videoEnd.flatMap { entryStart - $0 <= 2 * AudioJoiner.reach ? $0 : nil }
        self.cover = cover.map { CoverTrack($0, start: coverStart ?? entryStart) }
        origin = origin ?? entryStart
        var isNewEntry = true
        for event in head.events {
            if case .format(let next) = event {
                try begin(next, isNewEntry: exchange(&isNewEntry, with: false))
            } else {
                try append(event)
            }
        }
    }

    /// Adds the entry's next event.
    mutating func append(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .notice: events.append(event)
        case .format(let next): try begin(next, isNewEntry: false)
        case .frame(let sample):
            let track = layout.entries[sample.track].track
            if sample.track == lastPicture?.number { try lastPicture?.note(sample) }
            timeline.place(sample)
            track.ffmpeg.move(sample.packet, in: track.timeBase, by: clock.offset, .ticks27M)
            if paused.contains(sample.track), !resume(with: sample) { return }
            if track.isAudio {
                try appendAudio(sample, of: track)
            } else if track.movesClock {
                try appendVideo(sample, of: track)
            } else {
                events.append(event)
            }
        }
    }

    private mutating func appendVideo(_ sample: Sample, of track: MediaTrack) throws(StageError) {
        if track === format.tracks.first(where: { $0.isVideo && $0.movesClock }) {
            clock.spread(sample, of: track)
        }
        let time = max(entryStart, track.ticks(sample.packet.pointee.dts))
        for number in fillsPauses ? audio.pausedTracks(at: time, since: entryStart) : [] {
            try pauseAudio(number)
        }
        let silence = try audio.silence(upTo: time)
        clock.note(sample, of: track)
        events += (silence + [sample]).map(FrameEvent.frame)
    }

    private mutating func appendAudio(_ sample: Sample, of track: MediaTrack) throws(StageError) {
        var copies: [Sample] = []
        for number in sample.track == layout.mainAudio ? layout.copies : [] {
            let copy = try sample.copy(track.ffmpeg)
            copy.track = number
            copies += try audio.frames(for: copy)
        }
        let frames = try audio.frames(for: sample)
        if !frames.isEmpty { clock.note(sample, of: track) }
        events += (frames + copies).map(FrameEvent.frame)
        guard let end = audio.end else { return }
        if let videoEnd = clock.videoEnd, end - videoEnd > AudioJoiner.pauseLimit / 2,
            lastPicture?.isComplete == true
        {
            try holdLastPicture(from: videoEnd)
        }
        guard let number = layout.cover else { return }
        for frame in try cover?.frames(upTo: end) ?? [] {
            frame.track = number
            try appendVideo(frame, of: format.tracks[number])
        }
    }

    /// Gives the audio track with `number` silence. That is in another coding only if the track is transcoded anyway.
    private mutating func pauseAudio(_ number: Int) throws(StageError) {
        let track = format.tracks[number]
        guard let list = track.attributes.list else { return }
        if !audio.canSilence(track) {
            guard !list.matches(track), let silent = SilentFrame.usualTrack(track.ffmpeg) else { return }
            replace(number, with: try silent.standingIn(for: track))
        }
        audio.pause(number, since: entryStart)
        paused.insert(number)
    }

    private mutating func holdLastPicture(from time: Int64) throws(StageError) {
        guard let last = lastPicture.take(), let video = try last.video(codec: tracks.video.codec) else {
            return
        }
        let track = try video.track.standingIn(for: format.tracks[last.number])
        guard track.attributes.list?.matches(track) == true else { return }
        replace(last.number, with: track)
        cover = CoverTrack(video, start: time)
        layout.cover = last.number
        paused.insert(last.number)
    }

    /// Ends the pause of the track of `sample`. False for a frame that cannot follow what has filled the pause.
    private mutating func resume(with sample: Sample) -> Bool {
        let track = layout.entries[sample.track].track
        let filledEnd = track.isAudio ? audio.end(of: sample.track) : clock.videoEnd
        if (filledEnd ?? .min / 2) - track.ticks(sample.packet.pointee.pts) > AudioJoiner.reach {
            if exchange(&fillsPauses, with: false) {
                events.append(
                    .notice(
                        "a file's \(track.kindName) is stored far behind its other tracks, so a part is left out"
                    ))
            }
            if track.isAudio { audio.resume(sample.track) }
            return false
        }
        guard track.isAudio || sample.isKeyframe else { return false }
        if track.isVideo { layout.cover = nil }
        for number in [sample.track] + (sample.track == layout.mainAudio ? layout.copies : []) {
            guard paused.remove(number) != nil else { continue }
            replace(number, with: layout.entries[number].track)
            audio.resume(number)
        }
        return true
    }

    /// Goes on with `track` in place of the one with `number`.
    private mutating func replace(_ number: Int, with track: MediaTrack) {
        guard format.tracks[number] !== track else { return }
        var entries = format.entries
        entries[number] = .init(track: track)
        format = MediaFormat(entries, format.medium)
        audio.replace(number, with: track)
        events.append(.format(format))
    }

    /// Completes the silence of an entry that has ended.
    mutating func finishEntry() throws(StageError) {
        if let end = clock.videoEnd { events += try audio.silence(upTo: end).map(FrameEvent.frame) }
    }

    private mutating func begin(_ own: MediaFormat, isNewEntry: Bool) throws(StageError) {
        timeline.begin(own)
        if layout.cover.map(paused.contains) == true, !isNewEntry { cover = nil }
        paused = []
        lastPicture = fillsPauses ? LastPicture(of: own) : nil
        var audio = self.audio
        layout = try tracks.layout(of: own, cover: cover?.video.track) { audio.canSilence($0) }
        var medium = own.medium
        medium.startMicroseconds += clock.offset / 27
        medium.mayJump = false
        medium.isPlaylist = tracks.mode != .own
        format = MediaFormat(layout.entries, medium)
        audio.begin(format, silent: layout.silent, isNewEntry: isNewEntry)
        self.audio = audio
        events.append(.format(format))
    }
}
