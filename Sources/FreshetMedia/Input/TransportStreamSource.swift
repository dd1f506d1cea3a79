import CFFmpeg
import FreshetCore
import FreshetWire

/// Gives a transport stream as it is, byte for byte (played again, with its clock going on:
/// ``TransportStreamLoop``): whole packets of 188 bytes, seven to a packet of ours where they are there already,
/// fewer rather than wait. A file's are read to where they stay (``ScatteredRead``).
///
/// Bytes that are no packet (in front of the first one, damage in the middle, a packet cut at the end) go in packets of
/// their own, in their place, so that nothing is lost and what follows is aligned again. They are counted as malformed and
/// reported once.
final class TransportStreamSource {
    private var input: TransportStreamInput
    private let buffer: UnsafeMutableRawBufferPointer
    private var start = 0
    private var end = 0
    private var isAtEnd = false
    private let loop: TransportStreamLoop?
    private var isFirstPass = true
    private var isNewRound = false
    /// The last bytes that were read are zeros and no packet, as a power cut leaves them.
    private var endsWithZeros = false
    private var hasReportedDamage = false
    private var canScatter = true
    private var scattered = ScatteredRead(packetLimit: 96, byteCountEach: fullByteCount)
    /// True when the last call of ``read(into:context:)`` gave nothing because nothing came.
    private(set) var isIdle = false
    /// Set when that call gave nothing because a loop has nothing to play.
    private(set) var pause: InputPause?
    /// What a loop goes on with after the end, since its input is no transport stream any more.
    private(set) var successor: OpenedInput?
    /// Ends the stream early.
    var limit: TransportStreamLimit?
    /// Is shown every packet.
    var watch: TrackWatch?

    private static let packetByteCount = TSPacket.byteCount
    private static let fullByteCount = 7 * packetByteCount

    /// A source of `input`, and then of the passes of `loop`.
    init(_ input: TransportStreamInput, loop: TransportStreamLoop?) {
        self.input = input
        self.loop = loop
        buffer = .allocate(byteCount: 128 * 1024, alignment: 64)
    }

    deinit { buffer.deallocate() }

    private var name: String { input.name }
    private var bytes: MediaBytes { input.bytes }

    /// Puts packets in `output` until it is full or what was read at once is used up; false at the end.
    func read(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        let given = output.count
        let hasMore = try readPackets(into: &output, context: &context)
        // The packets behind the end of a duration are left out.
        if limit != nil {
            isIdle = output.count == given && pause == nil && !output.isFull && context.pool.freeCount > 0
        }
        return hasMore && limit?.isReached != true
    }

    private func readPackets(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        pause = nil
        if isFirstPass, let notice = bytes.takeNotice() { context.report(.notice(notice)) }
        if output.isFull || context.pool.freeCount == 0 { return true }
        if canScatter, start == end, !isAtEnd, try readScattered(into: &output, context: &context) {
            return true
        }
        var byteCount = nextPiece(context: &context)
        // A call that gives nothing says that it is idle or at the end: nobody would call again.
        while byteCount == 0 {
            if isAtEnd, isFirstPass, exchange(&endsWithZeros, with: false) {
                context.gaps?.report(.cut, before: .distantFuture)
            }
            if isAtEnd, try !beginNextPass() { return pause != nil }
            // A pipe that gives nothing must not keep the thread from what else it has to do.
            isIdle = try !bytes.isReady(within: 50)
            if isIdle { return true }
            try refill()
            byteCount = nextPiece(context: &context)
        }
        while byteCount > 0, !output.isFull, var packet = context.allocate() {
            let piece = UnsafeRawBufferPointer(rebasing: buffer[start..<start + byteCount])
            packet.unsafeWritableBytes.copyMemory(from: piece)
            packet.setByteCount(byteCount)
            start += byteCount
            give(packet, into: &output, context: &context)
            byteCount = nextPiece(context: &context)
        }
        return true
    }

    /// Reads whole datagrams' worth of packets where they will stay; false when there is none, and what was read
    /// instead lies in the buffer.
    private func readScattered(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        let size = TransportStreamSource.fullByteCount
        let limit = min(output.freeCount, context.pool.freeCount)
        guard var left = try scattered.read(bytes, limit: limit, context: &context) else {
            canScatter = false
            return false
        }
        if left == 0 { isAtEnd = true } else { endsWithZeros = false }
        let given = output.count
        while left >= size, hasOnlyPackets(UnsafeRawBufferPointer(scattered.firstBytes)),
            let packet = scattered.take()
        {
            left -= size
            give(packet, into: &output, context: &context)
        }
        scattered.spill(left, to: buffer)
        start = 0
        end = left
        return output.count > given
    }

    private func hasOnlyPackets(_ bytes: UnsafeRawBufferPointer) -> Bool {
        for offset in stride(from: 0, to: bytes.count, by: TransportStreamSource.packetByteCount)
        where bytes[offset] != TSPacket.syncByte { return false }
        return true
    }

    private func give(
        _ packet: consuming Packet, into output: inout PacketBatch, context: inout StageContext
    ) {
        loop?.pass(UnsafeMutableRawBufferPointer(rebasing: packet.unsafeWritableBytes[..<packet.byteCount]))
        limit?.trim(&packet)
        if packet.byteCount == 0 { return }
        if let watch { watch.take(packets: packet.bytes, now: context.now) }
        packet.info.arrival = context.now
        if isNewRound {
            packet.info.flags.insert(.isDiscontinuity)
            isNewRound = false
        }
        context.counters.add(.packetsOut)
        context.counters.add(.bytesOut, packet.byteCount)
        output.append(packet)
    }

    /// How many bytes at `start` go into the next packet; 0 when more must be read first.
    private func nextPiece(context: inout StageContext) -> Int {
        let size = TransportStreamSource.packetByteCount
        var count = 0
        while count < TransportStreamSource.fullByteCount, end - start >= count + size,
            buffer[start + count] == TSPacket.syncByte
        {
            count += size
        }
        if count == TransportStreamSource.fullByteCount { return count }
        let isShort = end - start - count < size
        // A file is read in large pieces: only its last packets come in a short run.
        if isShort && !isAtEnd { return bytes.canSeek ? 0 : count }
        return count > 0 ? count : strayByteCount(context: &context)
    }

    /// How many bytes at `start` are no packet: up to where packets begin again, at most a full datagram.
    private func strayByteCount(context: inout StageContext) -> Int {
        let size = TransportStreamSource.packetByteCount
        let limit = min(end - start, TransportStreamSource.fullByteCount)
        if limit == 0 { return 0 }
        if !hasReportedDamage {
            hasReportedDamage = true
            context.report(.notice(damage(isTail: isAtEnd && end - start < size)))
        }
        if isFirstPass, isAtEnd, end - start < size, buffer[start] == TSPacket.syncByte {
            context.gaps?.report(.cut, before: .distantFuture)
        }
        context.counters.add(.malformed)
        for count in 1..<max(2, limit) {
            let offset = start + count
            let next = offset + size
            if offset < end, buffer[offset] == TSPacket.syncByte,
                next < end ? buffer[next] == TSPacket.syncByte : next == end || !isAtEnd
            {
                return count
            }
        }
        endsWithZeros = start + limit == end && buffer[start] == 0 && buffer[end - 1] == 0
        return limit
    }

    /// What to tell of the first bytes that are no packet.
    private func damage(isTail: Bool) -> String {
        if input.cutByteCount > 0 {
            return "\(name) begins inside a packet; its first \(input.cutByteCount) bytes are no stream"
        }
        if isTail { return "\(name) ends inside a packet; its last \(end - start) bytes pass as they are" }
        return "\(name) is damaged: it has bytes that are no packets; they pass as they are"
    }

    private func refill() throws(StageError) {
        if start > 0 {
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[start..<end]))
            end -= start
            start = 0
        }
        let count = try bytes.read(into: UnsafeMutableRawBufferPointer(rebasing: buffer[end...]))
        end += count
        if count == 0 { isAtEnd = true } else { endsWithZeros = false }
    }

    private func beginNextPass() throws(StageError) -> Bool {
        switch try loop?.next(after: input) ?? .end {
        case .pass(let next): input = next
        case .end: return false
        case .pause(let reason):
            pause = reason
            isIdle = false
            return false
        case .other(let opened):
            successor = opened
            return false
        }
        start = 0
        end = 0
        isAtEnd = false
        canScatter = true
        isFirstPass = false
        isNewRound = loop?.isSteady != true
        hasReportedDamage = true
        return true
    }
}
