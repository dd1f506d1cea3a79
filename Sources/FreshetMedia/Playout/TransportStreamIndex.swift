import FreshetCore
import FreshetWire

/// Finds times in a transport stream that can be sought in, by the frames of the main program's leading stream.
///
/// A few frames across the stream show whether its clock is steady. If it is, a time is found by bisection. Otherwise the
/// stream is read from its beginning. Times are ticks of 90 kHz unless their names say otherwise.
struct TransportStreamIndex {
    /// Where playing begins.
    enum Start {
        /// At this byte, with `tables` in front. The keyframe there is `prerollMicroseconds` before the time, by
        /// decoding times.
        case at(offset: Int64, tables: [UInt8], prerollMicroseconds: Int64)
        case pastEnd(lengthMicroseconds: Int64)
    }

    /// A frame, and how long the stream has played before it.
    private struct Mark {
        var offset: Int64
        var time: Int64
        var played: Int64 = 0
    }

    private static let second = PlayedTime.second
    private static let probeCount: Int64 = 16
    /// A frame is looked for in so many bytes.
    private static let searchByteCount: Int64 = 8 << 20
    /// Bisection ends at so many bytes.
    private static let finestByteCount: Int64 = 256 << 10
    /// The keyframe before a time is looked for so many seconds back, in turn.
    private static let lookBacks: [Int64] = [2, 8, 32, 128]

    private let scanner: FrameScanner
    /// The first frame, the last one, and some between.
    private var marks: [Mark] = []
    private var lastDuration: Int64 = 0
    private var isSteady = true

    /// `nil` where no frames with times are found. Moves the position of the scanner's bytes.
    init?(_ scanner: FrameScanner) {
        var scanner = scanner
        guard let byteCount = scanner.bytes.byteCount, scanner.readTables(within: Self.searchByteCount) else {
            return nil
        }
        self.scanner = scanner
        var found = (0..<Self.probeCount).compactMap { mark(after: byteCount * $0 / Self.probeCount) }
        let ending = lastMarks(before: byteCount)
        guard let last = ending.last else { return nil }
        found.append(last)
        lastDuration = min(max(0, Self.step(from: ending[0], to: last)), Self.second)
        for var mark in found where mark.offset > marks.last?.offset ?? -1 {
            if let former = marks.last { mark.played = former.played + Self.step(from: former, to: mark) }
            marks.append(mark)
        }
        let intervals = Array(zip(marks, marks.dropFirst()))
        let rates = intervals.map { Double($1.played - $0.played) / Double($1.offset - $0.offset) }.sorted()
        isSteady = !intervals.contains { hasJump(from: $0, to: $1, ticksPerByte: rates[rates.count / 2]) }
    }

    /// True when the clock jumps between two frames. Bisection follows the part whose time fits its bytes worst.
    private func hasJump(from: Mark, to: Mark, ticksPerByte: Double) -> Bool {
        func excess(_ low: Mark, _ high: Mark) -> Double {
            abs(Double(Self.step(from: low, to: high)) - ticksPerByte * Double(high.offset - low.offset))
        }
        var (low, high) = (from, to)
        while Self.step(from: low, to: high) > -Self.second {
            if excess(low, high) <= Double(PlayedTime.longestStep) { return false }
            // No frame begins in the second half, so the step is that of a few frames.
            guard let middle = mark(after: (low.offset + high.offset + 1) / 2), middle.offset < high.offset
            else {
                return Self.step(from: low, to: high) > PlayedTime.longestStep
            }
            if excess(low, middle) > excess(middle, high) { high = middle } else { low = middle }
        }
        return true
    }

    /// How long the stream plays; `nil` where its clock jumps.
    var lengthMicroseconds: Int64? {
        isSteady ? (marks[marks.count - 1].played + lastDuration) * 100 / 9 : nil
    }

    /// How much later than its decoding times the stream is shown.
    var delayMicroseconds: Int64 { scanner.firstDelay * 100 / 9 }

    /// True when this stream goes on where `earlier` has ended, as the next segment of a recording does.
    func continues(_ earlier: TransportStreamIndex) -> Bool {
        let step = Self.step(from: earlier.marks[earlier.marks.count - 1], to: marks[0])
        // A segment of a still screen may end seconds before the next one's first frame.
        let longest =
            scanner.isVideoAlone && earlier.scanner.isVideoAlone ? StillPause.longestTicks : Self.second
        return scanner.leadingStream == earlier.scanner.leadingStream && (1...longest).contains(step)
    }

    /// Where to begin for a start after `microseconds`; `nil` if reading fails. Moves the position of the bytes.
    func start(after microseconds: Int64) -> Start? {
        if let length = lengthMicroseconds, microseconds >= length {
            return .pastEnd(lengthMicroseconds: length)
        }
        let target = microseconds * 9 / 100
        guard isSteady else { return search(from: marks[0], to: target, isLastTry: true) }
        for seconds in Self.lookBacks {
            let from = mark(before: target - seconds * Self.second)
            let isLastTry = seconds == Self.lookBacks.last
            if let found = search(from: from, to: target, isLastTry: isLastTry) { return found }
        }
        return nil
    }

    /// The last keyframe between `from` and `target` that follows tables. The last try takes any keyframe, or any frame.
    private func search(from: Mark, to target: Int64, isLastTry: Bool) -> Start? {
        var last = from
        var found: Start?
        var hasArrived = false
        scanner.scan(from: from.offset == marks[0].offset ? 0 : from.offset, byteCount: .max) { frame in
            var mark = Mark(offset: frame.offset, time: frame.time)
            let step = Self.step(from: last, to: mark)
            let isJump = !isSteady && PlayedTime.isJump(step, mayHavePaused: frame.mayHavePaused)
            mark.played = last.played + (isJump ? lastDuration : step)
            last = mark
            hasArrived = mark.played > target + Self.second / 1000
            // The keyframe of an open GOP is shown after the B-frames that follow it.
            let isShownInTime = mark.played + frame.delay - scanner.firstDelay <= target + Self.second / 1000
            let isUsable = frame.isKeyframe && isShownInTime && (frame.followsTables || isLastTry)
            let isStart = hasArrived ? isLastTry && found == nil : isUsable
            if isStart {
                let preroll = max(0, target - mark.played) * 100 / 9
                found = .at(
                    offset: mark.offset, tables: frame.finder.reader.tables, prerollMicroseconds: preroll)
            }
            return !hasArrived
        }
        let length = last.played + lastDuration
        guard hasArrived || last.offset >= marks[marks.count - 1].offset else { return nil }
        return hasArrived || target < length ? found : .pastEnd(lengthMicroseconds: length * 100 / 9)
    }

    /// A frame shortly before the stream has played for `target`, or the first one.
    private func mark(before target: Int64) -> Mark {
        guard var low = marks.last(where: { $0.played <= target }) else { return marks[0] }
        var high = marks.first { $0.offset > low.offset }?.offset ?? low.offset
        while high - low.offset > Self.finestByteCount {
            let middle = (low.offset + high) / 2
            guard var found = mark(after: middle) else { break }
            found.played = low.played + Self.step(from: low, to: found)
            if found.played <= target { low = found } else { high = middle }
        }
        return low
    }

    private func mark(after offset: Int64) -> Mark? {
        var found: Mark?
        scanner.scan(from: offset, byteCount: Self.searchByteCount) { frame in
            found = Mark(offset: frame.offset, time: frame.time)
            return false
        }
        return found
    }

    /// The last two frames, as far as there are any.
    private func lastMarks(before end: Int64) -> [Mark] {
        var found: [Mark] = []
        var byteCount: Int64 = 16 << 10
        while found.count < 2, byteCount <= Self.searchByteCount * 2 {
            found = []
            scanner.scan(from: max(0, end - byteCount), byteCount: byteCount) { frame in
                found = found.suffix(1) + [Mark(offset: frame.offset, time: frame.time)]
                return true
            }
            byteCount *= 4
        }
        return found
    }

    private static func step(from earlier: Mark, to later: Mark) -> Int64 {
        PlayedTime.step(from: earlier.time, to: later.time)
    }
}
