import CFFmpeg

/// Corrects a single wrong timestamp of one stream, which would otherwise leave a pause.
///
/// A frame whose time is far from the one before may follow a real gap or jump. So it is held until the next frames show
/// whether the stream stays there or comes back. Times are in the stream's own ticks.
struct TimestampRepair {
    /// What to tell of the input `name` once a timestamp was corrected.
    static func notice(of name: String) -> String {
        "\(name) has a timestamp that fits neither the frames before it nor those after it; such are corrected"
    }

    /// H.264 and HEVC reorder at most so many pictures.
    private static let reorderLimit = 16

    /// True once a timestamp was corrected.
    private(set) var hasRepaired = false
    private let second: Int64
    private let isVideo: Bool
    private let hasDerivedTimes: Bool
    private var held: [Sample] = []
    private var lastDecode: Int64?
    /// Of the last frames: the steps between their decoding times, by how much later they are shown, and when.
    private var steps: [Int64] = []
    private var delays: [Int64] = []
    private var shown: [Int64] = []
    private var hasDecodeTimes = false

    /// A repair for frames of `track`. Where it `hasDerivedTimes`, libavformat has timed the frames that have no position
    /// by the first one of their PES packet.
    init(_ track: MediaTrack, hasDerivedTimes: Bool = false) {
        second = max(1, Int64(track.timeBase.den) / max(1, Int64(track.timeBase.num)))
        isVideo = track.isVideo
        self.hasDerivedTimes = hasDerivedTimes
    }

    /// True when `sample` would be given at once, and as it is.
    func passes(_ sample: Sample, isConfirmed: Bool) -> Bool {
        held.isEmpty && (isConfirmed || !isFar(sample)) && !isShownAmiss(sample)
    }

    /// Adds the next frame, and returns those that need not wait. One that `isConfirmed` by a clock is not doubted.
    mutating func append(_ sample: Sample, isConfirmed: Bool = false) -> [Sample] {
        if passes(sample, isConfirmed: isConfirmed) { return [give(sample)] }
        held.append(sample)
        var ready: [Sample] = []
        while let first = held.first, isDecided(first) { ready.append(give(held.removeFirst())) }
        return ready
    }

    /// No frame follows for now: returns those that wait, as they are.
    mutating func flush() -> [Sample] {
        let waiting = held
        held = []
        return waiting.map { give($0) }
    }

    private mutating func give(_ sample: Sample) -> Sample {
        guard let (decode, presentation) = times(of: sample) else { return sample }
        if presentation != decode { hasDecodeTimes = true }
        if let lastDecode, decode > lastDecode { remember(decode - lastDecode, in: &steps) }
        lastDecode = decode
        guard isVideo else { return sample }
        remember(presentation - decode, in: &delays)
        remember(presentation, in: &shown)
        return sample
    }

    private func times(of sample: Sample) -> (decode: Int64, presentation: Int64)? {
        let packet = sample.packet.pointee
        // Larger times are damaged, and their frames are left out later.
        guard packet.dts.magnitude < 1 << 56 else { return nil }
        return (packet.dts, packet.pts.magnitude < 1 << 56 ? packet.pts : packet.dts)
    }

    private var longestStep: Int64 { steps.max() ?? second / 25 }

    /// How far a time may be behind an earlier one. Pictures without a DTS come in an order of their own.
    private var disorder: Int64 {
        max(second / 10, isVideo && !hasDecodeTimes ? min(longestStep * 4, second) : 0)
    }

    private func isFar(_ sample: Sample) -> Bool {
        guard let lastDecode, let step = times(of: sample).map({ $0.decode - lastDecode }) else {
            return false
        }
        return step < -disorder || step > max(second / 4, 2 * longestStep)
    }

    private func isShownAmiss(_ sample: Sample) -> Bool {
        guard let usual = delays.max(), let (decode, presentation) = times(of: sample) else { return false }
        let delay = presentation - decode
        return delay > usual + second / 2 + 4 * min(longestStep, second)
            || delay < min(0, usual) - second / 10
    }

    /// True when `first` of the held frames may be given. It is corrected if need be.
    private mutating func isDecided(_ first: Sample) -> Bool {
        if held.count > 256 { return true }
        let timed = held.filter { times(of: $0) != nil }
        if isFar(first) {
            guard
                let next = timed.dropFirst().firstIndex(where: {
                    !hasDerivedTimes || $0.packet.pointee.pos >= 0
                })
            else { return false }
            repairDecoding(of: timed[..<next], before: timed[next])
        }
        return !isShownAmiss(first) || repairPresentation(timed)
    }

    /// Moves the frames of `run`, which share a timestamp, if the `next` one returns from where they have gone.
    private mutating func repairDecoding(of run: ArraySlice<Sample>, before next: Sample) {
        guard let lastDecode, let first = run.first, let last = run.last else { return }
        let away = first.packet.pointee.dts - lastDecode
        let back = next.packet.pointee.dts - last.packet.pointee.dts
        guard min(away, back) < -disorder, (1...max(second, 4 * longestStep)).contains(away + back) else {
            return
        }
        for sample in run { move(sample.packet, by: (away + back) / 2 - away) }
        hasRepaired = true
    }

    private func move(_ packet: UnsafeMutablePointer<AVPacket>, by shift: Int64) {
        guard isVideo else {
            // The length of the frames before says exactly where it belongs.
            packet.pointee.dts = unknownTimestamp
            packet.pointee.pts = unknownTimestamp
            return
        }
        packet.pointee.dts += shift
        guard packet.pointee.pts.magnitude < 1 << 56 else { return }
        // The PTS may have been right.
        let delay = packet.pointee.pts - packet.pointee.dts
        if abs(delay + shift) < abs(delay) || delay < 0 { packet.pointee.pts += shift }
    }

    /// A picture is rightly shown long after it is decoded if the video pauses. Otherwise it gets the time at which no
    /// other is shown. Returns false while that is open.
    private mutating func repairPresentation(_ timed: [Sample]) -> Bool {
        let all = timed.compactMap(times)
        let own = all[0]
        let isLate = own.presentation > own.decode
        if isLate, all.dropFirst().contains(where: { $0.presentation > own.presentation }) { return true }
        guard all.count > TimestampRepair.reorderLimit + 1 else { return false }
        let taken = shown + all.dropFirst().map(\.presentation)
        let free = all.map(\.decode).first { time in
            !taken.contains { abs($0 - time) <= second / 500 }
        }
        timed[0].packet.pointee.pts = free ?? own.decode + max(0, min(delays.last ?? 0, second))
        hasRepaired = true
        return true
    }
}

/// Adds `value` to the last few `values`.
private func remember(_ value: Int64, in values: inout [Int64]) {
    if values.count == 16 { values.removeFirst() }
    values.append(value)
}
