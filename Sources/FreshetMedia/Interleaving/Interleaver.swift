/// Puts the frames of several tracks in the order of their decoding times, which must be on one timeline.
///
/// A frame waits until every awaited track has reached its time. A track that stays away is awaited for its timeout, or
/// for longer if the source has shown that it needs that. Times are in microseconds.
struct Interleaver<Payload> {
    /// How far the other tracks may run ahead of an awaited one.
    struct Timeout {
        /// Before the track's first frame, and after it.
        var first: Int64
        var later: Int64
    }

    private struct Entry {
        var payload: Payload
        var time: Int64
        var byteCount: Int
    }

    private struct Track {
        /// The queue, as two stacks: the oldest entry is the last of `front`, which is empty only if `back` is.
        var front: [Entry] = []
        var back: [Entry] = []
        var lastTime: Int64?
        var timeout: Timeout?
        /// How far its last frame was behind the other tracks. It is unlimited at first, and 0 after a timeout.
        var lag = Int64.max

        func isAwaited(at time: Int64) -> Bool { timeout != nil && front.isEmpty && lastTime ?? .min < time }
    }

    /// True when the last ``pop(timesOut:)`` found a track's timeout to be over.
    private(set) var isOverdue = false
    /// Every frame waits until video or audio is so far ahead, for tracks that cannot be awaited.
    var leastLead: Int64?
    private var tracks: [Track] = []
    /// The latest time of video and audio.
    private var newest: Int64?
    private var lag = RecentMaximum()
    private var byteCount = 0

    /// Awaits the frames of `track` for `timeout`; with `nil`, not at all.
    mutating func setTimeout(_ timeout: Timeout?, track: Int) {
        while tracks.count <= track { tracks.append(Track()) }
        tracks[track].timeout = timeout
    }

    /// Adds a frame. Only one that `isPlayed`, which is video or audio, moves the clock.
    mutating func append(_ payload: Payload, track: Int, time: Int64, byteCount: Int, isPlayed: Bool) {
        while tracks.count <= track { tracks.append(Track()) }
        if isPlayed {
            let clock = max(newest ?? time, time)
            newest = clock
            lag.add(clock - time, at: clock)
            tracks[track].lag = clock - time
        }
        let entry = Entry(payload: payload, time: time, byteCount: byteCount + InterleaveLimits.frameOverhead)
        if tracks[track].front.isEmpty {
            tracks[track].front.append(entry)
        } else {
            tracks[track].back.append(entry)
        }
        tracks[track].lastTime = time
        self.byteCount += entry.byteCount
    }

    /// The earliest frame, if it need not wait. Unless it `timesOut`, tracks are awaited up to the ``InterleaveLimits``.
    mutating func pop(timesOut: Bool = true) -> Payload? {
        isOverdue = false
        guard let time = earliest?.time else { return nil }
        if let leastLead, (newest ?? time) - time < leastLead, byteCount <= InterleaveLimits.byteCount {
            return nil
        }
        var timeout: Int64?
        for track in tracks where track.isAwaited(at: time) {
            guard let own = track.timeout else { continue }
            timeout = max(timeout ?? 0, track.lastTime == nil ? own.first : own.later, lag.value * 3 / 2)
        }
        guard let timeout else { return popEarliest() }
        let lead = (newest ?? time) - time
        isOverdue = lead > timeout
        let isFull = lead > InterleaveLimits.microseconds || byteCount > InterleaveLimits.byteCount
        guard isFull || (isOverdue && timesOut) else { return nil }
        for index in tracks.indices where tracks[index].isAwaited(at: time) { tracks[index].lag = 0 }
        return popEarliest()
    }

    /// True when the earliest frame waits for a track that has not begun, or that lags by more than `tolerance`.
    func awaitsLaggingTrack(tolerance: Int64) -> Bool {
        guard let time = earliest?.time else { return false }
        return tracks.contains { $0.isAwaited(at: time) && $0.lag > tolerance }
    }

    /// The earliest frame, whatever may still come.
    mutating func popEarliest() -> Payload? {
        guard let index = earliest?.track else { return nil }
        let entry = tracks[index].front.removeLast()
        if tracks[index].front.isEmpty {
            while let next = tracks[index].back.popLast() { tracks[index].front.append(next) }
        }
        byteCount -= entry.byteCount
        return entry.payload
    }

    private var earliest: (track: Int, time: Int64)? {
        var found: (track: Int, time: Int64)?
        for index in tracks.indices {
            guard let time = tracks[index].front.last?.time, found.map({ time < $0.time }) ?? true else {
                continue
            }
            found = (index, time)
        }
        return found
    }
}

/// The most that an ``Interleaver`` holds.
enum InterleaveLimits {
    static let microseconds: Int64 = 30_000_000
    static let byteCount = 64 << 20
    /// The memory of a frame beside its data.
    static let frameOverhead = 512
}
