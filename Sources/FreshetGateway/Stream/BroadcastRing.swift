package import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetThreads

/// The newest bytes of a stream, once for all its readers, each of whom has a position of its own in it.
///
/// One thread appends, any may read. The writer never waits for a reader: what does not fit any more goes, and a reader who
/// had not come that far goes on at the newest start. One in the middle of a fragment is first given the rest of that.
/// With a ``BufferPolicy`` it keeps only what a reader has still to read, and what a new one starts with. Memory
/// becomes resident as that needs it.
package final class BroadcastRing: @unchecked Sendable {
    // Safe to share: every access to the state below is made with the condition locked.

    /// A reader's position. A new one is put at the newest start by its first read.
    package struct Cursor {
        fileprivate(set) var position: Int64 = -1
        fileprivate var pin: Pin?
        /// What the reader has of the head; `nil` when it needs none of it.
        fileprivate var headOffset: Int?
        /// Bytes that the reader was too slow for.
        package fileprivate(set) var skippedByteCount: Int64 = 0
        /// It waits for the next start when the newest has left the ring.
        fileprivate var needsStart = false
        fileprivate var wantsHistory = false
        /// It enters at the oldest start since this time, if there is one.
        var earliestStart = Instant.distantFuture
        /// It enters at no start whose media has reached the channel before this time.
        var earliestArrival = Instant.zero
        /// For a reader of the history: where that ends, and when the last bytes that were read have come.
        fileprivate var historyEnd: Int64 = 0
        fileprivate(set) var arrival = Instant.zero
        /// For such a reader: how many starts the last read has passed, and the position of the last start so far.
        fileprivate(set) var startCount = 0
        fileprivate var lastStart: Int64 = -1

        /// A reader that cannot begin between keyframes, such as a remuxer.
        package static var atKeyframe: Cursor { Cursor(needsStart: true) }
        /// A reader that begins far enough in the past for the first playlist of HLS.
        static var atHistory: Cursor { Cursor(wantsHistory: true) }
        /// A reader of the stream from its first byte.
        package static var atFirstByte: Cursor { Cursor(position: 0) }
    }

    /// What a read came to.
    package enum Outcome: Equatable {
        /// So many bytes were put in the buffer.
        case bytes(Int)
        /// The reader has all there is.
        case nothing
        /// The reader has all there ever will be.
        case ended
    }

    /// The ring's copy of a cursor's position. It counts until the cursor is gone.
    fileprivate final class Pin {
        var position: Int64 = 0
        /// The rest of the piece that the reader was in when that left the ring. `position` is behind it.
        var rest: ArraySlice<UInt8> = []
    }

    private struct Mark {
        var position: Int64
        /// A reader can start here.
        var isStart: Bool
        /// A reader who starts here must have the head first.
        var needsHead: Bool
        var time: Instant
        /// When its media has reached the channel. In the ring of a remuxer, that is before `time`.
        var arrival: Instant
    }

    /// Where readers may be taken away from and put back.
    package enum Joints {
        /// At every multiple of so many bytes.
        case every(Int)
        /// Where ``mark(isStart:needsHead:)`` was called; a stream can then only be entered at a start.
        case marks
    }

    /// How long new readers wait for a keyframe that they may have. Some streams have none that can be found.
    package static let keyframeTimeout = Nanoseconds.seconds(12)

    private let condition = Condition()
    private var store: BlockStore
    private var policy: BufferPolicy?
    private var initialCapacity: Int
    private var growthShare: ByteBudget.Share?
    /// `nil` while no history is kept.
    private var historyShare: ByteBudget.Share?
    private var hasHadHistoryReader = false
    private var pins: [Pin] = []
    private let joints: Joints
    private var marks = FixedRing<Mark>(capacity: 1024)
    private var frames = FrameArrivals()
    private var head: [UInt8] = []
    private var isClosed = false
    /// No reader enters while it is sealed. Afterwards one enters only at a start, until `keyframeDeadline`.
    private var isSealed = false
    private var keyframeDeadline = Instant.zero
    private var waiterCount = 0

    /// An empty ring for the newest `capacity` bytes. Without a `policy` it keeps them all, and never more.
    package init(capacity: Int, policy: BufferPolicy? = nil, joints: Joints) {
        self.joints = joints
        self.policy = policy
        initialCapacity = capacity
        growthShare = policy?.growth.map(ByteBudget.Share.init)
        historyShare = policy?.history.map(ByteBudget.Share.init)
        store = BlockStore(capacity: capacity)
    }

    private var start: Int64 { store.start }
    private var end: Int64 { store.end }

    // MARK: The writer

    /// What readers who start in the middle are given first (tables, a container's header).
    func setHead(_ bytes: [UInt8]) {
        condition.lock()
        head = bytes
        condition.unlock()
    }

    /// Says what begins `back` bytes before the next that is appended. When there are too many marks the oldest goes.
    func mark(
        back: Int = 0, isStart: Bool, needsHead: Bool, at time: Instant = .zero, arrival: Instant? = nil
    ) {
        condition.lock()
        if marks.isFull { _ = marks.popFirst() }
        marks.append(
            Mark(
                position: end - Int64(back), isStart: isStart, needsHead: needsHead, time: time,
                arrival: arrival ?? time))
        condition.unlock()
    }

    /// A frame begins at `time`, in the next bytes that are appended.
    func noteFrame(at time: Instant) { condition.withLock { frames.note(at: time) } }

    /// Adds `bytes`; of more than fit, the last.
    func append(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > 0 else { return }
        condition.lock()
        if policy != nil, store.needsBlock(for: bytes.count) { discardUnneeded() }
        if case .marks = joints { saveStartedPieces(before: end + Int64(bytes.count - store.capacity)) }
        store.append(bytes)
        if waiterCount > 0 { condition.broadcast() }
        condition.unlock()
    }

    /// Gives each reader who is about to fall out of the ring the rest of its piece. Readers of a piece share a copy.
    private func saveStartedPieces(before limit: Int64) {
        guard limit > start else { return }
        removeUnusedPins()
        var copy: (start: Int64, bytes: [UInt8]) = (0, [])
        for pin in pins.filter({ (start..<limit).contains($0.position) }).sorted(by: {
            $0.position < $1.position
        })
        where pin.position < end && !isMark(pin.position) {
            let next = nextMark(after: pin.position)
            if next != copy.start + Int64(copy.bytes.count) {
                copy = (pin.position, [UInt8](repeating: 0, count: Int(next - pin.position)))
                copy.bytes.withUnsafeMutableBytes { store.copy(from: pin.position, into: $0) }
            }
            pin.rest = copy.bytes[Int(pin.position - copy.start)...]
            pin.position = next
        }
    }

    private func discardUnneeded() {
        removeUnusedPins()
        let yieldsHistory = !hasHadHistoryReader && policy?.historyDemand?.isHigh == true
        var needed = end
        if let newest = newestStart() {
            let first = (yieldsHistory ? nil : historyShare).flatMap { share in
                historyStart { share.raise(to: Int(newest.position - $0.position)) }
            }
            needed = (first ?? newest).position
            grow(for: Int(end - needed), since: newest.time)
        }
        // A reader that has lost its position goes on at the newest start.
        for pin in pins where pin.position >= start { needed = min(needed, pin.position) }
        store.discard(before: needed)
        if yieldsHistory, let historyShare, historyShare.byteCount > 0 {
            historyShare.release()
            store.releaseFreeBlocks()
        }
    }

    /// Makes space for `byteCount` bytes, and for a reader who starts with them. Video without keyframes gets none.
    private func grow(for byteCount: Int, since keyframe: Instant) {
        guard byteCount > store.capacity / 3 * 2, MonotonicClock.now - keyframe < FrameRing.longestHistory
        else { return }
        let wanted = min(store.capacity / 2 * 3, BufferPolicy.growthLimit)
        if growthShare?.raise(to: wanted - initialCapacity) == true { store.resize(to: wanted) }
    }

    /// False for a ring that keeps no more than the newest GOP for new readers.
    var hasHistory: Bool { condition.withLock { policy == nil || policy?.history != nil } }

    /// Goes on with another `capacity` and `policy`. Readers keep their positions, as far as those still fit.
    func resize(to capacity: Int, policy next: BufferPolicy) {
        condition.withLock {
            let isSuspended = policy?.history != nil && historyShare == nil
            policy = next
            initialCapacity = capacity
            growthShare = next.growth.map(ByteBudget.Share.init)
            historyShare = isSuspended ? nil : next.history.map(ByteBudget.Share.init)
            store.resize(to: capacity)
        }
    }

    /// Frees the history, which a ``FrameRing`` keeps from now on.
    func suspendHistory() {
        condition.withLock {
            guard historyShare.take() != nil else { return }
            discardUnneeded()
            store.releaseFreeBlocks()
        }
    }

    /// Keeps the history again.
    func resumeHistory() { condition.withLock { historyShare = policy?.history.map(ByteBudget.Share.init) } }

    private func removeUnusedPins() {
        for index in pins.indices.reversed() where isKnownUniquelyReferenced(&pins[index]) {
            pins.swapAt(index, pins.count - 1)
            pins.removeLast()
        }
    }

    /// Admits no new reader until ``unseal(waitingForKeyframeUntil:)``. Those that have begun read on.
    func seal() { condition.withLock { isSealed = true } }

    /// Admits new readers to what is appended from now on.
    package func unseal(waitingForKeyframeUntil deadline: Instant) {
        condition.withLock {
            while !marks.isEmpty { _ = marks.popFirst() }
            isSealed = false
            keyframeDeadline = deadline
        }
    }

    /// Nothing more comes: readers get the rest and the end.
    package func close() {
        condition.lock()
        isClosed = true
        condition.broadcast()
        condition.unlock()
    }

    // MARK: Readers

    /// True when nothing more is appended.
    var isAtEnd: Bool { condition.withLock { isClosed } }

    /// The bytes that were ever appended.
    var byteCount: Int { condition.withLock { Int(end) } }

    /// See ``FrameArrivals/earliestStart(since:keyframe:now:)``.
    func earliestStart(since earliest: Instant, now: Instant) -> Instant? {
        condition.withLock {
            let offset = (0..<marks.count).last { marks[$0].isStart && marks[$0].time <= earliest }
            return frames.earliestStart(since: earliest, keyframe: offset.map { marks[$0].time }, now: now)
        }
    }

    /// Puts the next bytes for `cursor` in `buffer`; waits up to `duration` for some.
    package func read(
        _ cursor: inout Cursor, into buffer: UnsafeMutableRawBufferPointer,
        waiting duration: Nanoseconds = .zero
    ) -> Outcome {
        condition.lock()
        defer { condition.unlock() }
        var outcome = Outcome.nothing
        waiterCount += 1
        condition.wait(timeout: duration) {
            outcome = next(&cursor, buffer)
            pin(&cursor)
            return outcome != .nothing
        }
        waiterCount -= 1
        return outcome
    }

    /// Moves `cursor` to the newest start, if that lies ahead of it.
    func skipAhead(_ cursor: inout Cursor) {
        condition.withLock {
            if cursor.position >= 0, cursor.pin?.rest.isEmpty != false, let mark = newestStart(),
                mark.position > cursor.position
            {
                _ = resume(&cursor)
                pin(&cursor)
            }
        }
    }

    private func pin(_ cursor: inout Cursor) {
        if policy == nil, case .every = joints { return }
        if cursor.pin == nil {
            if pins.count == pins.capacity { removeUnusedPins() }
            let pin = Pin()
            pins.append(pin)
            cursor.pin = pin
        }
        // A reader that waits for a start holds what comes from now on.
        cursor.pin?.position = cursor.position < 0 ? end : cursor.position
    }

    private func next(_ cursor: inout Cursor, _ buffer: UnsafeMutableRawBufferPointer) -> Outcome {
        cursor.startCount = 0
        if cursor.position < 0, !enter(&cursor) { return isClosed ? .ended : .nothing }
        if let offset = cursor.headOffset {
            let rest = head[min(offset, head.count)...].prefix(buffer.count)
            buffer.copyBytes(from: rest)
            cursor.headOffset = rest.endIndex == head.count ? nil : rest.endIndex
            if !rest.isEmpty { return .bytes(rest.count) }
        }
        if let pin = cursor.pin, !pin.rest.isEmpty {
            let part = pin.rest.prefix(buffer.count)
            buffer.copyBytes(from: part)
            pin.rest = part.count == pin.rest.count ? [] : pin.rest.dropFirst(part.count)
            cursor.position = pin.position
            return .bytes(part.count)
        }
        if cursor.position < start, !resume(&cursor) { return isClosed ? .ended : .nothing }
        var count = min(buffer.count, Int(end - cursor.position))
        if cursor.wantsHistory { count = min(count, noteArrival(&cursor)) }
        switch joints {
        case .every(let size): count -= count % size
        case .marks: count = min(count, Int(nextMark(after: cursor.position) - cursor.position))
        }
        if count == 0 { return isClosed ? .ended : .nothing }
        store.copy(from: cursor.position, into: UnsafeMutableRawBufferPointer(rebasing: buffer[..<count]))
        if cursor.wantsHistory { countStarts(&cursor, before: cursor.position + Int64(count)) }
        cursor.position += Int64(count)
        return .bytes(count)
    }

    /// A start is marked at the tables before its keyframe, which the reader may have had before the mark was made.
    private func countStarts(_ cursor: inout Cursor, before limit: Int64) {
        let first = firstMark(atOrAfter: cursor.lastStart < 0 ? cursor.position : cursor.lastStart + 1)
        for offset in first..<max(first, firstMark(atOrAfter: limit)) where marks[offset].isStart {
            cursor.startCount += 1
            cursor.lastStart = marks[offset].position
        }
    }

    /// Tells `cursor` when its next bytes have come, and returns for how many that holds. In the history, the bytes of a
    /// GOP count as coming with its keyframe.
    private func noteArrival(_ cursor: inout Cursor) -> Int {
        guard cursor.position < cursor.historyEnd else {
            cursor.arrival = frames.latest
            return .max
        }
        let next = firstMark(atOrAfter: cursor.position + 1)
        if next > 0 { cursor.arrival = marks[next - 1].time }
        return Int(min(nextMark(after: cursor.position), cursor.historyEnd) - cursor.position)
    }

    /// Puts a new reader at the newest start or, where the stream can be entered anywhere, at its end.
    private func enter(_ cursor: inout Cursor) -> Bool {
        if isSealed { return false }
        if cursor.wantsHistory { hasHadHistoryReader = true }
        cursor.historyEnd = end
        let past = cursor.wantsHistory ? historyStart { _ in true } : oldestStart(for: cursor)
        if let mark = past ?? newestStart() {
            if mark.arrival >= cursor.earliestArrival {
                cursor.position = mark.position
                cursor.headOffset = mark.needsHead ? 0 : nil
                return true
            }
            let waited = frames.latest - max(frames.runningSince, cursor.earliestArrival)
            guard waited >= Self.keyframeTimeout else { return false }
        }
        guard case .every = joints, end > 0, !cursor.needsStart || marks.isEmpty,
            MonotonicClock.now >= keyframeDeadline
        else { return false }
        cursor.position = end
        cursor.headOffset = 0
        return true
    }

    /// Puts a reader who was too slow at the newest start behind its position; false when it must wait for one, or is in
    /// the middle of a piece.
    private func resume(_ cursor: inout Cursor) -> Bool {
        if case .marks = joints, cursor.position >= start, !isMark(cursor.position) { return false }
        var target = end
        if let mark = newestStart() { target = mark.position } else if case .marks = joints { return false }
        cursor.skippedByteCount += target - cursor.position
        cursor.position = target
        cursor.lastStart = -1
        return true
    }

    private func newestStart() -> Mark? {
        for offset in stride(from: marks.count - 1, through: 0, by: -1) {
            let mark = marks[offset]
            if mark.position < start { return nil }
            if mark.isStart { return mark }
        }
        return nil
    }

    /// Starts in the oldest quarter of the ring are no history: they would be overwritten before they are read.
    private var safeStart: Int64 { max(start, end - Int64(store.capacity / 4 * 3)) }

    /// The newest start that is as old as the history, or else the oldest one that `isAffordable`.
    private func historyStart(isAffordable: (Mark) -> Bool) -> Mark? {
        let now = MonotonicClock.now
        var found: Mark?
        for offset in (firstMark(atOrAfter: safeStart)..<marks.count).reversed() where marks[offset].isStart {
            let mark = marks[offset]
            guard now - mark.time <= FrameRing.longestHistory, isAffordable(mark) else { break }
            found = mark
            if now - mark.time >= FrameRing.history { break }
        }
        return found
    }

    private func oldestStart(for cursor: Cursor) -> Mark? {
        (firstMark(atOrAfter: safeStart)..<marks.count).lazy.map { self.marks[$0] }.first {
            $0.isStart && $0.time >= cursor.earliestStart && $0.arrival >= cursor.earliestArrival
        }
    }

    private func isMark(_ position: Int64) -> Bool {
        let offset = firstMark(atOrAfter: position)
        return offset < marks.count && marks[offset].position == position
    }

    private func nextMark(after position: Int64) -> Int64 {
        let offset = firstMark(atOrAfter: position + 1)
        return offset < marks.count ? marks[offset].position : end
    }

    private func firstMark(atOrAfter position: Int64) -> Int {
        var low = 0
        var high = marks.count
        while low < high {
            let middle = (low + high) / 2
            if marks[middle].position < position { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
