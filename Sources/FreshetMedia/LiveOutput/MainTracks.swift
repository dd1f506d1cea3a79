import CFFmpeg
import FreshetCore

/// Passes on the video and the main audio track of a live stream, in that order, and a format only when those change.
///
/// A track that stops keeps its place for a while, so a pause brings in no other language. Paused audio is filled with
/// silence, because players stop the video while they wait for audio.
struct MainTracks {
    /// After so long, stopped video is given up, and stopped audio gives way to another track.
    private static let graceMicroseconds: Int64 = 20_000_000
    /// Audio tracks that begin late do so one after the other. The main one is awaited for so long.
    private static let beginningMicroseconds: Int64 = 1_000_000

    /// What is ready, in order, until it is taken.
    var events: [FrameEvent] = []
    /// The PIDs in the order of the PMT, and whether the stream has others too.
    var listing: (pids: [UInt16], hasOthers: Bool) = ([], false)
    /// True while a stream whose codec is not known yet may be audio.
    var hasUnidentifiedAudio = false
    private var format = MediaFormat([], .init())
    private var chosen: [MediaFormat.Entry] = []
    /// Those of them that the outputs have.
    private var announced: [MediaFormat.Entry] = []
    private var filler: SilenceFiller?
    /// For how long the other tracks have played since a chosen one stopped, and the frame that was counted last.
    private var stoppedMicroseconds: Int64 = 0
    private var counted: (stream: Int, time: Int64)?
    private var hasReportedOthers = false
    /// The audio that is played if the main track does not begin too, and how long it has lasted.
    private var substitute: MediaTrack?
    private var substituteMicroseconds: Int64 = 0

    /// The main one of the `audio` tracks, or the same in AAC, which most players decode.
    static func bestAudio(among audio: [MediaTrack]) -> MediaTrack? {
        let main = TrackIdentity.main(among: audio)
        return audio.first { $0.aacFraming != nil && $0.identity == main?.identity } ?? main
    }

    mutating func append(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .notice: events.append(event)
        case .format(let next):
            var medium = next.medium
            medium.hasAAC = format.medium.hasAAC || next.tracks.contains { $0.aacFraming != nil }
            format = MediaFormat(next.entries, medium)
            choose()
        case .frame(let sample):
            let frame = TrackFrame(sample, in: format)
            if chosen.contains(where: \.isStopped) { countStop(by: frame) }
            if frame.track === substitute {
                substituteMicroseconds += max(frame.duration, 5_000)
                if substituteMicroseconds >= MainTracks.beginningMicroseconds { choose() }
            }
            guard let number = announced.firstIndex(where: { $0.track === frame.track }) else { return }
            sample.track = number
            events += (try filler?.frames(upTo: frame) ?? [sample]).map(FrameEvent.frame)
        }
    }

    private mutating func countStop(by frame: TrackFrame) {
        guard stoppedMicroseconds < MainTracks.graceMicroseconds,
            counted?.stream ?? frame.stream == frame.stream
        else { return }
        stoppedMicroseconds += min(max(0, frame.time - (counted?.time ?? frame.time)), 1_000_000)
        counted = (frame.stream, frame.time)
        if stoppedMicroseconds >= MainTracks.graceMicroseconds { choose() }
    }

    private func slot(of track: MediaTrack) -> Int? {
        listing.pids.firstIndex(of: UInt16(truncatingIfNeeded: track.attributes.identifier))
    }

    /// True while video plays alone, and the PMT lists a main audio track that may be about to begin.
    private var awaitsMainAudio: Bool {
        guard announced.map(\.track.isVideo) == [true],
            substituteMicroseconds < MainTracks.beginningMicroseconds
        else { return false }
        return hasUnidentifiedAudio
            || MainTracks.bestAudio(among: format.tracks.filter(\.isAudio))?.isKnown == false
    }

    private mutating func choose() {
        let isInGrace = stoppedMicroseconds < MainTracks.graceMicroseconds
        let playing = format.entries.filter { $0.track.isKnown && !$0.isStopped }
        let stopped = format.entries.filter { entry in
            entry.isStopped && chosen.contains { $0.track === entry.track }
        }
        let video =
            playing.first(where: \.track.isVideo)
            ?? stopped.first { $0.track.isVideo && isInGrace && slot(of: $0.track) != nil }
        let hasOrdinary = format.tracks.contains { $0.isAudio && $0.identity.role != .description }
        let candidates = playing.map(\.track).filter {
            $0.isAudio && !(hasOrdinary && $0.identity.role == .description)
        }
        let best = MainTracks.bestAudio(
            among: candidates.sorted { slot(of: $0) ?? .max < slot(of: $1) ?? .max })
        substitute = awaitsMainAudio ? best : nil
        var audio = substitute == nil ? best.map { MediaFormat.Entry(track: $0) } : nil
        if let paused = stopped.first(where: \.track.isAudio), isInGrace || best == nil {
            audio = paused
        }
        chosen = [video, audio].compactMap { $0 }
        counted = nil
        if !chosen.contains(where: \.isStopped) { stoppedMicroseconds = 0 }
        // Audio that returns to the PMT is a new track, and continues its silence.
        if video == nil || audio.flatMap({ filler?.track.isCoded(like: $0.track) }) != true {
            filler = video == nil ? nil : audio.map { SilenceFiller($0.track) }
        }
        // To the outputs, audio that is filled with silence has not stopped, and other stopped audio is gone.
        if audio?.isStopped == true, filler?.canFill() != true { audio = nil }
        audio?.isStopped = false
        announce([video, audio].compactMap { $0 })
    }

    private mutating func announce(_ next: [MediaFormat.Entry]) {
        if next.isEmpty
            || next.elementsEqual(announced, by: { $0.track === $1.track && $0.isStopped == $1.isStopped })
        {
            return
        }
        announced = next
        var medium = format.medium
        medium.fillsPauses = filler.flatMap { SilentFrame.encoderName(for: $0.track.codec) } != nil
        events.append(
            .format(MediaFormat(next.map { .init(track: $0.track, isStopped: $0.isStopped) }, medium)))
        guard !hasReportedOthers, listing.hasOthers || format.tracks.count(where: \.isAudio) > 1 else {
            return
        }
        hasReportedOthers = true
        let names = next.map { entry in
            (entry.track.isAudio ? "main " : "") + entry.track.name
                + (entry.track.identity.language.map { " (\($0))" } ?? "")
        }
        let subject = names.joined(separator: " and ") + (next.count == 1 ? " is" : " are")
        let hasSubtitles = format.tracks.contains { $0.kind == AVMEDIA_TYPE_SUBTITLE }
        let exception = hasSubtitles ? ", except that the page shows subtitles that have text" : ""
        events.append(.notice("only the \(subject) played; the other tracks are left out\(exception)"))
    }
}
