internal import FreshetCore
internal import FreshetGateway
internal import FreshetNet
internal import FreshetStages
internal import FreshetWire

/// Keeps the stream since its last keyframe, and writes it to a player from there. It never waits for the player.
struct PlayerFeed: ~Copyable {
    private static let capacity = (4 << 20) / 188 * 188
    /// A player that reads nothing for this long has stalled.
    private static let stallDuration = Nanoseconds.milliseconds(300)
    /// A PCR that is no earlier than this does not wait.
    private static let earliness = Nanoseconds.milliseconds(2)
    /// One that is earlier than this belongs to another timeline.
    private static let waitLimit = Nanoseconds.seconds(1)

    /// When a PCR that waits is due.
    private(set) var nextDeadline: Instant?
    private var feed: StreamFeed?
    /// Where the player reads, and its position in the ring.
    private var socket: PlayerSocket?
    private var cursor = BroadcastRing.Cursor.atKeyframe
    /// The position of the next load, while one is wanted.
    private var nextCursor: BroadcastRing.Cursor? = .atKeyframe
    private var buffer = [UInt8](repeating: 0, count: 256 * 188)
    private var unwritten = 0..<0
    private var writtenByteCount = 0
    private var progress = (readByteCount: 0, time: Instant.zero)
    /// True when the stream has ended, and the player has been given all that it will get.
    private(set) var isAtEnd = false

    /// Adds the bytes of `packet`.
    mutating func take(_ packet: borrowing Packet, at now: Instant) {
        if feed == nil {
            let policy = BufferPolicy(growth: ByteBudget(BufferPolicy.growthLimit))
            feed = StreamFeed(first: packet, capacity: PlayerFeed.capacity, policy: policy)
            loadAtNextKeyframe(now)
        }
        feed?.take(packet, at: now)
    }

    /// The next load begins at the newest keyframe.
    mutating func loadAtLastKeyframe() { nextCursor = .atKeyframe }

    /// The next load begins at a keyframe that is still to come.
    mutating func loadAtNextKeyframe(_ now: Instant) {
        feed?.ring.unseal(waitingForKeyframeUntil: now + BroadcastRing.keyframeTimeout)
        nextCursor = .atKeyframe
    }

    /// The player gets no more until its next load.
    mutating func detach() {
        socket = nil
        nextDeadline = nil
        unwritten = 0..<0
    }

    /// No more packets come.
    mutating func close() {
        feed?.ring.close()
        if feed == nil { isAtEnd = true }
    }

    /// Writes as much as the player takes. When a load is due, it calls `load` for the socket. With a `clock`, each
    /// PCR waits for its time: a datagram of a thin stream has the PCRs of a tenth of a second.
    mutating func write(following clock: ScreenClock?, at now: Instant, load: () -> PlayerSocket) {
        nextDeadline = nil
        guard let ring = feed?.ring, !isAtEnd else { return }
        if var next = nextCursor.take() {
            var first = InlineArray<188, UInt8>(repeating: 0)
            let outcome = withUnsafeMutableBytes(of: &first) { ring.read(&next, into: $0) }
            if case .bytes(let count) = outcome {
                for index in 0..<count { buffer[index] = first[index] }
                begin(load(), at: next, byteCount: count)
            } else {
                nextCursor = next
                isAtEnd = outcome == .ended && socket == nil
            }
        }
        guard let socket else { return }
        while true {
            let due = unwritten.lowerBound..<(clock.map { dueEnd(by: $0, at: now) } ?? unwritten.upperBound)
            let count = due.isEmpty ? 0 : buffer[due].withUnsafeBytes(socket.write)
            writtenByteCount += count
            unwritten = unwritten.dropFirst(count)
            guard unwritten.isEmpty else { return }
            switch buffer.withUnsafeMutableBytes({ ring.read(&cursor, into: $0) }) {
            case .bytes(let count): unwritten = 0..<count
            case .nothing: return
            case .ended:
                socket.closeWriting()
                isAtEnd = true
                return
            }
        }
    }

    /// Where the first unwritten PCR stands whose time has not come, or else the unwritten bytes end.
    private mutating func dueEnd(by clock: ScreenClock, at now: Instant) -> Int {
        let size = TSPacket.byteCount
        let first = (unwritten.lowerBound + size - 1) / size * size
        for offset in stride(from: first, through: unwritten.upperBound - size, by: size) {
            guard let due = clock.instant(ofPacket: buffer.span.bytes.extracting(offset..<offset + size)),
                due > now + PlayerFeed.earliness, due < now + PlayerFeed.waitLimit
            else { continue }
            nextDeadline = due
            return offset
        }
        return unwritten.upperBound
    }

    /// True while the player has read a part of its stream.
    var isRead: Bool { progress.readByteCount > 0 }

    /// Looks how far the player has read. Returns true if it has just come back from a stall, such as a pause.
    mutating func hasResumed(at now: Instant) -> Bool {
        guard let socket else { return false }
        let unreadByteCount = socket.unreadByteCount
        let readByteCount = writtenByteCount - unreadByteCount
        guard unreadByteCount == 0 || readByteCount != progress.readByteCount else { return false }
        let hasStalled = isRead && now - progress.time > PlayerFeed.stallDuration
        progress = (readByteCount, now)
        return hasStalled
    }

    private mutating func begin(_ socket: PlayerSocket, at start: BroadcastRing.Cursor, byteCount: Int) {
        self.socket = socket
        cursor = start
        unwritten = 0..<byteCount
        writtenByteCount = 0
        progress.readByteCount = 0
    }
}
