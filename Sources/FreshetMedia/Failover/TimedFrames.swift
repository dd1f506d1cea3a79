import CFFmpeg
import FreshetCore

/// The frames of one source of a ``FailoverSwitch``, with continuous timestamps, each when it is due.
///
/// A `realTime` source's frames are due at once. Any other may be ahead, so its frames wait for their time.
struct TimedFrames {
    /// A frame, and where it is on the source's timeline in microseconds.
    struct Frame {
        var sample: Sample
        var time: Int64
        var duration: Int64
        /// True for a keyframe of the first video track, or any frame of a source without video.
        var isStart: Bool
    }

    /// What the source's events came to.
    enum Event {
        case frame(Frame)
        /// The tracks have changed.
        case format
        case notice(String)
    }

    private(set) var format: MediaFormat?
    /// When the next frame is due; `nil` when none waits.
    private(set) var deadline: Instant?
    private var timeline = Timeline(longestGap: MonotonicTimeline.jumpLimit)
    private var waiting: Frame?
    private var anchor: (instant: Instant, time: Int64)?
    /// Tracks are interleaved, so their times go to and fro.
    private var latest = Int64.min

    /// The next event that is due at `now`; `read` gives the source's events without waiting.
    mutating func next(by delivery: Delivery, now: Instant, read: () -> FrameEvent?) -> Event? {
        if waiting == nil {
            switch read() {
            case nil: return nil
            case .notice(let text): return .notice(text)
            case .format(let next):
                // Another connection has a clock of its own. A file's next round goes on in time.
                let isNew = !next.tracks.contains { track in format?.tracks.contains { $0 === track } == true
                }
                if isNew, delivery != .stored { anchor = nil }
                timeline.begin(next)
                format = next
                return .format
            case .frame(let sample): hold(sample, by: delivery, now: now)
            }
        }
        guard delivery == .realTime || deadline ?? now <= now, let frame = waiting.take() else { return nil }
        deadline = nil
        return .frame(frame)
    }

    private mutating func hold(_ sample: Sample, by delivery: Delivery, now: Instant) {
        guard let format else { return }
        let placement = timeline.place(sample)
        let video = format.entries.firstIndex {
            $0.track.isVideo && $0.track.isKnown && !$0.track.isAttachedPicture && !$0.isStopped
        }
        let isStart =
            video.map { $0 == sample.track && sample.isKeyframe } ?? format.tracks[sample.track].isAudio
        waiting = Frame(
            sample: sample, time: placement.decode, duration: placement.duration, isStart: isStart)
        guard format.tracks[sample.track].movesClock else { return deadline = now }
        latest = anchor == nil ? placement.decode : max(latest, placement.decode)
        let origin = anchor ?? (now, latest)
        let due = origin.instant + .microseconds(min(latest - origin.time, 1 << 52))
        // What is stored goes on where it has stalled. A source that may be live catches up.
        anchor = delivery == .stored && now - due > .milliseconds(500) ? (now, latest) : origin
        deadline = due
    }
}
