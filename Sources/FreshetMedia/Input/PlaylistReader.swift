import CFFmpeg
import FreshetCore

/// Plays inputs in turn, and again, with continuous timestamps: each starts where the one before has ended.
///
/// A member that cannot be played is skipped with a notice, and the list then ends with a failure.
final class PlaylistReader: FrameReader {
    /// So many events are read ahead to find where a member starts.
    private static let lookaheadLimit = 256

    private let ffmpeg: FFmpeg
    private let name: String
    private let members: [Playlist.Member]
    private let open: (Playlist.Member) throws(StageError) -> FrameReader
    private var roundsLeft: Int?
    private var nextIndex = 0
    private var reader: FrameReader?
    /// Events that were read ahead, the next one last.
    private var early: [FrameEvent] = []
    private var tracks: [MediaTrack] = []
    private var clock = PlaylistClock()
    private var roundHasFrames = false
    private var failed: Set<Int> = []

    /// A reader of `members` for `rounds` (`nil` for ever). `first` is the first member where that is open already; `name`
    /// is what messages call the list.
    init(
        _ ffmpeg: FFmpeg, name: String, members: [Playlist.Member], rounds: Int?, first: FrameReader? = nil,
        open: @escaping (Playlist.Member) throws(StageError) -> FrameReader
    ) {
        self.ffmpeg = ffmpeg
        self.name = name
        self.members = members
        self.open = open
        roundsLeft = rounds.map { $0 - 1 }
        reader = first
        nextIndex = first == nil ? 0 : 1
    }

    override func next() throws(StageError) -> FrameEvent? {
        while true {
            do throws(StageError) {
                if let event = early.popLast() { return placed(event) }
                if let event = try reader?.next() { return placed(event) }
                reader = nil
                guard advance() else { break }
                try openNext()
            } catch {
                reader = nil
                if members.count == 1 || error.kind == .usage { throw error }
                if MediaInterrupt.isRequested { return nil }
                if failed.insert(nextIndex).inserted { return .notice("\(error.message); skipped") }
            }
        }
        if failed.isEmpty || MediaInterrupt.isRequested { return nil }
        throw .failure("\(failed.count) of the \(members.count) members of \(name) could not be played")
    }

    /// Moves on to the next member or round; false at the end.
    private func advance() -> Bool {
        if MediaInterrupt.isRequested { return false }
        if nextIndex < members.count { return true }
        if roundsLeft == 0 || !roundHasFrames { return false }
        roundsLeft = roundsLeft.map { $0 - 1 }
        (nextIndex, roundHasFrames) = (0, false)
        return true
    }

    /// Opens the next member, and reads until each of its tracks has shown where it starts.
    private func openNext() throws(StageError) {
        nextIndex += 1
        let reader = try open(members[nextIndex - 1])
        var (events, start, tracks): ([FrameEvent], Int64?, [MediaTrack]) = ([], nil, [])
        var awaited: Set<Int>?
        // Also before a failure: the frames that came are good.
        defer {
            if let start { clock.beginMember(at: start) }
            early = events.reversed()
        }
        while awaited?.isEmpty != true, events.count < PlaylistReader.lookaheadLimit,
            let event = try reader.next()
        {
            events.append(event)
            if case .format(let format) = event {
                tracks = format.tracks
                awaited = Set(tracks.indices.filter { tracks[$0].isPlayed && tracks[$0].isKnown })
            } else if case .frame(let sample) = event, tracks[sample.track].movesClock {
                let shown = ffmpeg.calls.av_rescale_q(
                    sample.packet.pointee.pts, tracks[sample.track].timeBase, .ticks27M)
                start = min(start ?? shown, shown)
                awaited?.remove(sample.track)
            }
        }
        self.reader = reader
    }

    private func placed(_ event: FrameEvent) -> FrameEvent {
        switch event {
        case .format(let format):
            tracks = format.tracks
            clock.beginFormat(trackCount: tracks.count)
            var medium = format.medium
            medium.startMicroseconds += clock.offset / 27
            return .format(MediaFormat(format.entries, medium))
        case .frame(let sample):
            roundHasFrames = true
            let track = tracks[sample.track]
            if track.movesClock { clock.note(sample, in: track.timeBase, ffmpeg) }
            ffmpeg.move(sample.packet, in: track.timeBase, by: clock.offset, .ticks27M)
            return event
        case .notice: return event
        }
    }
}

/// Moves the frames of each member behind the end of the one before: where its video and audio stop playing.
private struct PlaylistClock {
    /// Ticks of 27 MHz that are added to the member's times.
    private(set) var offset: Int64 = 0
    /// Where the member ends so far, on its own clock.
    private var end: Int64?
    private var lastDecode: [Int64?] = []

    /// The next member is first shown at `start` of its own clock.
    mutating func beginMember(at start: Int64) {
        // Nothing is played for a thousand years, but damaged times can add up to it.
        if let end { offset = (offset + end - start) % (1 << 60) }
        end = start
    }

    mutating func beginFormat(trackCount: Int) { lastDecode = Array(repeating: nil, count: trackCount) }

    /// Takes note of a video or audio frame, whose times are counted in `base`.
    mutating func note(_ sample: Sample, in base: AVRational, _ ffmpeg: FFmpeg) {
        func ticks(_ time: Int64) -> Int64 { ffmpeg.calls.av_rescale_q(time, base, .ticks27M) }
        let packet = sample.packet.pointee
        let step = packet.dts - (lastDecode[sample.track] ?? packet.dts)
        lastDecode[sample.track] = packet.dts
        // The member's own clock has jumped back.
        if ticks(step) < -27 * TimestampLine.backwardLimit { end = nil }
        let stop = ticks(packet.pts + (packet.duration > 0 ? packet.duration : max(0, step)))
        end = max(end ?? stop, stop)
    }
}
