import CFFmpeg
import FreshetCore

/// The tracks of an input as they change: decides where one format ends and the next begins.
///
/// Tracks tend to change together, but their frames come interleaved. So from the first frame of a new track on, frames
/// are held until every other track has reached that time, for a second at most. Then one format says all that has
/// changed. A new stream replaces one of its kind that has fallen silent, or else joins the others.
struct TrackSet {
    private struct Member {
        var entry: MediaFormat.Entry
        var stream: Int
        /// The last decoding time.
        var lastTime: Int64?
        /// Where the track is on ``clock``, and where that was at its last frame.
        var position: Int64 = 0
        var lastSeen: Int64 = 0
        /// How often it has resumed. Its silence limit doubles each time.
        var resumptionCount = 0
        /// True once the container no longer lists its stream.
        var isRemoved = false
    }

    /// How long frames are held at a change, in microseconds, and how many.
    private static let holdLimit: Int64 = 1_000_000
    private static let holdCountLimit = 2048
    /// Microseconds without a frame after which audio has stopped.
    private static let audioSilenceLimit: Int64 = 5_000_000
    /// The same for video. A screen recording may stand still for long.
    private static let videoSilenceLimit: Int64 = 60_000_000

    /// What is ready, in order.
    var events: [FrameEvent] = []
    /// Streams that may replace a track but not join the others, since they were not selected.
    var substitutes: Set<Int> = []
    /// Streams that were replaced, and substitutes that replaced none; until they are taken.
    var dropped: [Int] = []
    /// True for live outputs, whose players wait for a silent track. Video then has audio's limit, and
    /// the limit of audio does not grow.
    var isLive = false
    /// True where a delay does no harm. A change then waits the whole second for the other tracks to change too, since
    /// the decoding times of video are ahead of its audio.
    var awaitsAllChanges = false
    /// Streams that the container has added, and that the next change waits for.
    private var expected: Set<Int> = []
    /// True where ``update(added:removed:)`` tells of every change, so that only a removed stream is replaced.
    var listsStreams = false
    private let mayStop: Bool
    private var members: [Member]
    private var medium: MediaFormat.Medium
    /// Microseconds played, without the jumps of the source's clock.
    private var clock: Int64 = 0
    private var held: [TrackFrame] = []
    /// The first held frame of each new track, by stream.
    private var beginnings: [Int: TrackFrame] = [:]

    /// The tracks of `format`, which come from `streams`. Only where they `mayStop` is silence announced: a file may have
    /// long pauses in a track.
    init(_ format: MediaFormat, streams: [Int], mayStop: Bool = false) {
        self.mayStop = mayStop
        members = zip(format.entries, streams).map { Member(entry: $0, stream: $1) }
        medium = format.medium
        events = [.format(format)]
    }

    /// True while frames wait for a change to be complete.
    var isHolding: Bool { !held.isEmpty }

    /// Takes the next frame of the input.
    mutating func take(_ frame: TrackFrame) {
        // A second change of one stream belongs to the next format.
        if let first = beginnings[frame.stream], first.track !== frame.track { settle() }
        let index = members.firstIndex { $0.stream == frame.stream }
        let isNew = index.map { members[$0].entry.track !== frame.track } ?? true
        if isNew, beginnings[frame.stream] == nil { beginnings[frame.stream] = frame }
        if beginnings.isEmpty { return give(frame) }
        held.append(frame)
        if isSettled { settle() }
    }

    /// The container's list of streams has changed. A removed stream stops at once.
    mutating func update(added: [Int], removed: [Int]) {
        finish()
        expected = Set(added)
        members.removeAll {
            removed.contains($0.stream) && !($0.entry.track.isPlayed && $0.entry.track.isKnown)
        }
        for index in members.indices where removed.contains(members[index].stream) {
            members[index].isRemoved = true
            members[index].entry.isStopped = true
        }
        if !removed.isEmpty { announce() }
    }

    /// The input has ended.
    mutating func finish() { if !held.isEmpty { settle() } }

    /// True when `frame` is of the time at which the held change begins.
    private func isAtChange(_ frame: TrackFrame, early: Int64 = 0) -> Bool {
        (-early...TrackSet.holdLimit * 3 / 2).contains(frame.time - held[0].time)
    }

    private var isSettled: Bool {
        guard let last = held.last, held[0].track.isPlayed, held.count < TrackSet.holdCountLimit else {
            return true
        }
        if let first = held.first(where: { $0.stream == last.stream && isPastChange($0) }),
            abs(last.time - first.time) >= TrackSet.holdLimit
        {
            return true
        }
        guard expected.allSatisfy({ beginnings[$0] != nil }) else { return false }
        return members.allSatisfy { member in
            let track = member.entry.track
            guard track.isPlayed, track.isKnown, !member.entry.isStopped else { return true }
            return beginnings[member.stream] != nil
                || !awaitsAllChanges && held.contains { $0.stream == member.stream && isAtChange($0) }
        }
    }

    /// True when `frame` belongs to the format that begins.
    private func isPastChange(_ frame: TrackFrame) -> Bool {
        if let first = beginnings[frame.stream] { return frame.track === first.track }
        return isAtChange(frame, early: 100_000)
    }

    /// Gives the held frames that are older than the change, the new format, and then the others.
    private mutating func settle() {
        var (before, after): ([TrackFrame], [TrackFrame]) = ([], [])
        var live: Set<Int> = []
        for frame in held {
            if isPastChange(frame) { live.insert(frame.stream) }
            if live.contains(frame.stream) { after.append(frame) } else { before.append(frame) }
        }
        let firsts = beginnings.values.sorted { $0.stream < $1.stream }
        (held, beginnings) = ([], [:])
        for frame in before { give(frame) }
        var hasChanged = false
        for first in firsts where admit(first, live: live) { hasChanged = true }
        if firsts.contains(where: \.track.isPlayed) { expected = [] }
        if hasChanged {
            medium.startMicroseconds =
                after.filter(\.track.movesClock).map(\.time).min() ?? medium.startMicroseconds
            announce()
        }
        for frame in after { give(frame) }
    }

    /// Makes the track of `frame` a member; false when it is not wanted. `live` streams have not fallen silent.
    private mutating func admit(_ frame: TrackFrame, live: Set<Int>) -> Bool {
        let member = Member(
            entry: .init(track: frame.track), stream: frame.stream, position: clock, lastSeen: clock)
        let own = members.firstIndex { $0.stream == frame.stream }
        let silent = members.indices.filter {
            let track = members[$0].entry.track
            return track.isPlayed && track.isKnown && track.kind == frame.track.kind
                && (listsStreams ? members[$0].isRemoved : !live.contains(members[$0].stream))
        }
        if let index = own ?? silent.first(where: { members[$0].entry.track.identity == frame.track.identity }
        ) ?? silent.first {
            if own == nil { dropped.append(members[index].stream) }
            members[index] = member
        } else if substitutes.contains(frame.stream) {
            dropped.append(frame.stream)
            return false
        } else {
            members.append(member)
        }
        return true
    }

    private mutating func announce() {
        for index in members.indices { members[index].entry.primingMicroseconds = 0 }
        events.append(.format(MediaFormat(members.map(\.entry), medium)))
    }

    private mutating func give(_ frame: TrackFrame) {
        guard let index = members.firstIndex(where: { $0.stream == frame.stream }) else { return }
        if mayStop, frame.track.isPlayed { watchSilence(frame, of: index) }
        frame.sample.track = index
        events.append(.frame(frame.sample))
    }

    /// Announces tracks that stop and resume.
    private mutating func watchSilence(_ frame: TrackFrame, of index: Int) {
        let time = frame.time
        let step = min(max(0, time - (members[index].lastTime ?? time)), 1_000_000)
        members[index].lastTime = time
        members[index].position = max(members[index].position + step, clock - 1_000_000)
        clock = max(clock, members[index].position)
        if members[index].entry.isStopped {
            // Tracks that have stopped together resume together, in one change of the format.
            let stoppedAt = members[index].lastSeen
            for other in members.indices where members[other].entry.track.kind == frame.track.kind {
                guard abs(members[other].lastSeen - stoppedAt) < TrackSet.holdLimit else { continue }
                members[other].lastSeen = clock
            }
        }
        members[index].lastSeen = clock
        var hasChanged = members[index].entry.isStopped
        if hasChanged, !(isLive && frame.track.isAudio) {
            members[index].resumptionCount = min(members[index].resumptionCount + 1, 16)
        }
        for other in members.indices
        where members[other].entry.track.isPlayed && members[other].entry.track.isKnown {
            let member = members[other]
            let limit =
                member.entry.track.isVideo && !isLive
                ? TrackSet.videoSilenceLimit : TrackSet.audioSilenceLimit
            let isStopped =
                clock - member.lastSeen > limit.doubled(times: member.resumptionCount) || member.isRemoved
            if isStopped, !members[other].entry.isStopped { hasChanged = true }
            members[other].entry.isStopped = isStopped
        }
        guard hasChanged else { return }
        medium.startMicroseconds = time
        announce()
    }
}
