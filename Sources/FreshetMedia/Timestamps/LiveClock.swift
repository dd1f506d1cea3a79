/// Corrects the timestamps of a live source by the times at which its frames arrive. All times are in microseconds.
///
/// A network can delay a frame, but never make it early. So a track is measured by its *lead*: the largest difference
/// of timestamp and arrival in a window of two seconds. Right timestamps stay as they are, whatever the network does;
/// so does a gap that the arrivals confirm. Three faults are corrected:
///
/// - A **step** is removed at once. Tracks that make the same step get the same correction.
/// - A **rate** that is wrong by more than 3 % for three windows is scaled to real time. Smaller drift that all tracks
///   share is left to the pacer.
/// - **Skew** between tracks is removed when it has lasted for two windows.
///
/// Nothing is measured while the source is ahead: while its reader does not have to wait for it, or while all tracks
/// come at twice real time or more.
struct LiveClock {
    /// A fault that was found in a track.
    enum Correction: Equatable {
        /// Its timestamps jumped by this much.
        case step(track: Int, Int64)
        /// They advance by this factor of real time.
        case rate(track: Int, Double)
        /// It was this far ahead of the other tracks.
        case skew(track: Int, Int64)
    }

    private static let window: Int64 = 2_000_000
    /// A frame that is this much earlier than any before it has jumped.
    private static let stepLimit: Int64 = 500_000
    /// Tracks whose leads differ by less at the start are in step: an encoder delays video more than audio.
    private static let startSkewLimit: Int64 = 3_000_000
    /// Skew that is left in a track that is being corrected.
    private static let skewTolerance: Int64 = 40_000

    /// What was found, until it is taken.
    var corrections: [Correction] = []
    private let skewLimit: Int64
    private var tracks: [Int: LiveTrack] = [:]
    private var windowStart: Int64?
    private var waited: Int64 = 0
    /// The last window has shown that the source is live; in the first, its protocol says so.
    private var isMeasuring: Bool
    /// The last step, and the tracks that have made it.
    private var lastStep: (size: Int64, arrival: Int64, tracks: Set<Int>)?
    /// What was last added to a frame's time; for subtitles and data.
    private(set) var shift: Int64 = 0

    /// A clock that has seen nothing. In a transport stream, the decoder's buffer lets video lead by varying amounts.
    init(isTransportStream: Bool, isRealTime: Bool) {
        skewLimit = isTransportStream ? 2_500_000 : 400_000
        isMeasuring = isRealTime
    }

    /// The factor by which the durations of `track` are scaled.
    func scale(ofTrack track: Int) -> Double { tracks[track]?.scale ?? 1 }

    /// The corrected decoding time of a video or audio frame. `audioDuration` is how long its samples last, 0 for video;
    /// `wait` is how long the reader has waited for it.
    mutating func place(_ time: Int64, track index: Int, audioDuration: Int64, arrival: Int64, wait: Int64)
        -> Int64
    {
        waited += wait
        let start = windowStart ?? arrival
        windowStart = start
        if arrival - start >= LiveClock.window { endWindow(duration: arrival - start, at: arrival) }
        var track = tracks[index] ?? begin(track: index, at: time, arrival: arrival)
        if tracks[index] != nil {
            let step = stepSize(to: time, of: track, index, arrival: arrival)
            track.advance(to: time, without: step, arrival: arrival)
        }
        track.measure(audioDuration: audioDuration)
        tracks[index] = track
        shift = track.placed - time
        return track.placed
    }

    /// A track whose first frame has `time`. One that is on another clock begins where the others are.
    private mutating func begin(track index: Int, at time: Int64, arrival: Int64) -> LiveTrack {
        var placed = time + shift
        if let others = tracks.values.map(\.placed).max(),
            abs(placed - others) > InterleaveLimits.microseconds
        {
            corrections.append(.skew(track: index, placed - others))
            placed = others
        }
        return LiveTrack(time: time, placed: placed, arrival: arrival)
    }

    /// By how much the timestamps of `track` have jumped at `time`; 0 when they have not.
    private mutating func stepSize(to time: Int64, of track: LiveTrack, _ index: Int, arrival: Int64) -> Int64
    {
        let advance = time - track.time
        let isEarly = track.lead(of: advance, arrival: arrival) > track.bestLead + LiveClock.stepLimit
        let isForward =
            advance > max(LiveClock.stepLimit, 4 * track.interval) && isEarly && isMeasuring
            && (track.interval > 0 || advance > InterleaveLimits.microseconds)
            && !track.isRacing
        let isFrozen = advance < LiveTrack.leastAdvance && track.frozenCount >= LiveTrack.frozenLimit
        guard isForward || advance < -LiveClock.stepLimit || isFrozen else { return 0 }
        let size = advance - track.expectedAdvance(arrival: arrival, isFrozen: isFrozen)
        if isFrozen {
            if track.frozenCount == LiveTrack.frozenLimit { corrections.append(.rate(track: index, 0)) }
            return size
        }
        if let last = lastStep, !last.tracks.contains(index), arrival - last.arrival < LiveClock.window,
            abs(last.size - size) < LiveClock.stepLimit, advance > last.size
        {
            lastStep?.tracks.insert(index)
            return last.size
        }
        lastStep = (size, arrival, [index])
        corrections.append(.step(track: index, size))
        return size
    }

    private mutating func endWindow(duration: Int64, at arrival: Int64) {
        let hasWaited = waited * 2 >= duration
        (windowStart, waited) = (arrival, 0)
        let seen = tracks.keys.sorted().filter { tracks[$0]?.endWindow() == true }
        // The first window has the frames that probing has read, and no rate.
        let isAhead = seen.allSatisfy { tracks[$0]?.rates.last ?? 1 >= 2 }
        isMeasuring = hasWaited && !isAhead
        guard isMeasuring else {
            for index in tracks.keys { tracks[index]?.forgetMeasurements() }
            return
        }
        correctRates(of: seen)
        correctSkew(of: seen)
    }

    private mutating func correctRates(of seen: [Int]) {
        let rates = seen.compactMap { index in tracks[index]?.steadyRate.map { (index: index, value: $0) } }
        // Audio whose timestamps count its samples is right, even if it comes too slowly: the network may be congested.
        // Only a track that does keep to real time shows otherwise.
        let keepsTime = seen.contains { tracks[$0]?.keepsRealTime == true }
        let witness = keepsTime ? nil : seen.compactMap { tracks[$0] }.first(where: \.countsSamples)
        let reference = witness == nil ? 1 : witness?.steadyRate
        for (index, rate) in rates {
            guard let reference, let scale = tracks[index]?.scale else { continue }
            let relative = rate / reference
            let isWrong = abs(relative - 1) > LiveTrack.rateTolerance * (scale == 1 ? 1 : 0.5)
            if isWrong, scale == 1 { corrections.append(.rate(track: index, relative)) }
            tracks[index]?.setScale(isWrong ? 1 / relative : 1)
        }
    }

    private mutating func correctSkew(of seen: [Int]) {
        // The track that has kept closest to real time stays. Audio is preferred: a change of its times can be heard.
        func cost(_ index: Int) -> Int64 {
            tracks[index].map { $0.unsteadiness + ($0.countsSamples ? 0 : 200_000) } ?? .max
        }
        guard let leader = seen.min(by: { cost($0) < cost($1) }), let reference = tracks[leader] else {
            return
        }
        let known = reference.baseline ?? 0
        tracks[leader]?.baseline = known
        for index in seen where index != leader {
            guard var track = tracks[index] else { continue }
            defer { tracks[index] = track }
            let difference = track.lastLead - reference.lastLead
            // A wrong rate has already moved the track by the time that it is first measured.
            if track.scale != 1 || reference.scale != 1 { (track.baseline, track.isSteered) = (known, true) }
            let baseline =
                track.baseline ?? known + (abs(difference) < LiveClock.startSkewLimit ? difference : 0)
            track.baseline = baseline
            let (skew, earlier) = (difference - (baseline - known), track.lastSkew)
            let lasting = skew > 0 ? max(0, min(skew, earlier)) : min(0, max(skew, earlier))
            track.lastSkew = skew
            guard abs(lasting) > (track.isSteered ? LiveClock.skewTolerance : skewLimit) else { continue }
            if abs(lasting) > skewLimit { corrections.append(.skew(track: index, lasting)) }
            guard lasting > LiveClock.startSkewLimit else {
                track.steer(by: -lasting)
                continue
            }
            // At half speed, the track would take twice as long as it is ahead. The others can move forward at once.
            for other in tracks.keys where other != index { tracks[other]?.move(by: lasting) }
            track.lastSkew -= lasting
            track.isSteered = true
            return
        }
    }
}
