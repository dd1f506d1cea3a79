package import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// Puts a stream into a ring so that a player can start at each keyframe: with the tables that stand in front of it or,
/// where none do, with the last ones as the ring's head.
///
/// A transport stream may come cut anywhere. Bytes that are none are passed on as they come, and readers start
/// at the end.
package struct StreamFeed: ~Copyable {
    /// What the stream is, once its first bytes have come.
    package enum Kind: Sendable {
        case transportStream
        case bytes
    }

    private static let size = TSPacket.byteCount

    let kind: Kind
    /// Where the stream goes.
    package let ring: BroadcastRing
    /// Packets that were missing, by their continuity counters, modulo 16 at each gap.
    private(set) var missingCount = 0
    /// Bytes outside packets; dropped.
    private(set) var strayByteCount = 0
    /// The highest rate of the track that has the keyframes, and its bytes so far.
    private(set) var peakRate = PeakRate()
    private var leadingByteCount = 0
    /// How long the last two GOPs were, and when the present one began, in microseconds of the stream.
    private(set) var gops: (earlier: Int64, last: Int64, start: Int64) = (0, 0, 0)
    private var cutter = StreamCutter(lengthMicroseconds: 0)
    private var continuity = ContinuityChecker()
    /// The source whose counters those are.
    private var epoch: UInt32
    /// `nil` only while it is at work.
    private var framer: TSFramer? = TSFramer()
    /// Bytes from the last PAT to here, where nothing but tables and such came since.
    private var tableRunByteCount: Int?
    private var hasStart = false
    private var date = Instant.zero

    /// A feed for a stream whose first packet is `first`, into a new ring with `capacity` and `policy`, or into the ring of
    /// the stream before it, if that was of the same kind.
    package init(
        first: borrowing Packet, capacity: Int, policy: BufferPolicy? = nil,
        continuing earlier: (ring: BroadcastRing, kind: Kind)? = nil
    ) {
        let bytes = first.bytes
        let isStream =
            bytes.byteCount > 0 && bytes.uint8(at: 0) == TSPacket.syncByte
            && (bytes.byteCount <= StreamFeed.size || bytes.uint8(at: StreamFeed.size) == TSPacket.syncByte)
        let kind: Kind = isStream ? .transportStream : .bytes
        self.kind = kind
        ring =
            (earlier?.kind == kind ? earlier?.ring : nil)
            ?? BroadcastRing(
                capacity: capacity, policy: policy, joints: .every(isStream ? StreamFeed.size : 1))
        epoch = first.info.epoch
    }

    /// Adds a packet's bytes, whose frames have the time `date`.
    package mutating func take(_ packet: borrowing Packet, at date: Instant = MonotonicClock.now) {
        self.date = date
        guard kind == .transportStream else { return ring.append(packet.unsafeBytes) }
        if packet.info.epoch != epoch {
            epoch = packet.info.epoch
            continuity.reset()
        }
        guard var framer = self.framer.take() else { return }
        let bytes = packet.unsafeBytes
        var offset = 0
        while case let piece = framer.next(bytes.bytes, &offset), piece != .none {
            if piece == .packetInInput {
                offset += takeRun(UnsafeRawBufferPointer(rebasing: bytes[offset...]))
                continue
            }
            if case .stray(let count) = piece {
                strayByteCount += count
            } else {
                framer.withCarriedPacket { carried in _ = carried.withUnsafeBytes { takeRun($0) } }
            }
            framer.take(piece, offset: &offset)
        }
        self.framer = consume framer
        peakRate.update(byteCount: leadingByteCount, at: cutter.playedMicroseconds ?? 0)
    }

    /// Adds the whole packets at the front of `bytes`, up to the next place that needs a mark. Gives how many bytes it went
    /// over.
    private mutating func takeRun(_ bytes: UnsafeRawBufferPointer) -> Int {
        var offset = 0
        while offset + StreamFeed.size <= bytes.count, bytes[offset] == TSPacket.syncByte {
            let packet = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + StreamFeed.size])
            if cutter.cutsBefore(packet) {
                ring.append(UnsafeRawBufferPointer(rebasing: bytes[..<offset]))
                markStart()
                look(at: packet)
                ring.append(packet)
                return offset + StreamFeed.size
            }
            look(at: packet)
            if tableRunByteCount == nil, cutter.isInFrame {
                let skipped = continuity.skipContinuations(after: offset, in: bytes.bytes) * StreamFeed.size
                leadingByteCount += StreamFeed.size + skipped
                offset += skipped
            }
            offset += StreamFeed.size
        }
        ring.append(UnsafeRawBufferPointer(rebasing: bytes[..<offset]))
        return offset
    }

    private mutating func markStart() {
        hasStart = true
        if let time = cutter.playedMicroseconds { gops = (gops.last, time - gops.start, time) }
        ring.setHead(cutter.tables)
        ring.noteFrame(at: date)
        ring.mark(back: tableRunByteCount ?? 0, isStart: true, needsHead: tableRunByteCount == nil, at: date)
    }

    /// Watches the counters, and whether tables stand right here.
    private mutating func look(at bytes: UnsafeRawBufferPointer) {
        let span = RawSpan(_unsafeBytes: bytes)
        guard let packet = TSPacket(parsing: span) else { return }
        if case .gap(let count) = continuity.check(packet) { missingCount += count }
        if packet.flags.contains(.startsUnit), PESHeader(leniently: packet, bytes: span) != nil {
            ring.noteFrame(at: date)
        }
        if packet.pid == TSPacket.programAssociationPID, packet.flags.contains(.startsUnit) {
            tableRunByteCount = StreamFeed.size
            // Until there was a keyframe, a reader who starts at the end gets what is known.
            if !hasStart { ring.setHead(cutter.tables) }
        } else if let count = tableRunByteCount {
            let isTable = packet.pid < 0x20 || packet.pid == TSPacket.nullPID || isMap(packet, span)
            tableRunByteCount = isTable || !packet.flags.contains(.hasPayload) ? count + StreamFeed.size : nil
        }
    }

    private func isMap(_ packet: TSPacket, _ span: RawSpan) -> Bool {
        guard packet.flags.contains(.startsUnit), packet.payloadByteCount > 1 else { return false }
        let table = packet.payloadOffset + 1 + Int(span.uint8(at: packet.payloadOffset))
        return table < StreamFeed.size && span.uint8(at: table) == TableSection.programMap
    }
}
