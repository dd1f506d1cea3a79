package import FreshetCore
import FreshetWire

/// Pads a transport stream to a constant bit rate with null packets, in front of a ``TSPacketizer``.
///
/// The output is a sequence of 188-byte slots at the given rate. Each packet gets its time from the stream's PCRs (see
/// `PCRTimeline`) and goes into the first free slot from then on; every other slot gets a null packet. The input's own null
/// packets are removed first. Each PCR is corrected by the delay of its packet, so it is the exact time of its slot.
///
/// A burst above the rate is delayed, by at most half of the time that the stream leaves between a frame's arrival and its
/// decoding. Beyond that the packets are sent faster than the rate and the user is notified once. No other byte changes,
/// and nothing is dropped or reordered.
package struct TSPadder: ~Copyable {
    /// A packet in `storage`, or up to 188 bytes that are in no packet.
    struct Entry {
        var position: Int64
        var byteCount: Int
        /// Ticks of 27 MHz on the timeline; `nil` until that is known, and in a stream without a clock.
        var time: Int64?
    }

    /// Packets that may wait for the next PCR: as many as the packetizer holds.
    private static let capacity = 2048 * 7
    private static let holdTimeout = Nanoseconds.milliseconds(250)
    /// Bounds of the delay of a burst, in ticks: 20 ms and 500 ms.
    private static let delayBounds = MediaTime.ticksPerSecond / 50...MediaTime.ticksPerSecond / 2
    /// Ticks between two packets at least. The packetizer takes more than 1 Gbit/s, 41 ticks, for a clock jump.
    private static let shortestSlot: Int64 = 42

    private let bitRate: Int64
    private var framer = TSFramer()
    private var finder = ClockFinder()
    private var timeline = PCRTimeline(fallbackBitRate: 4_000_000)
    private var position: Int64 = 0
    private var entries = FixedRing<Entry>(capacity: TSPadder.capacity)
    /// A ring of 188 bytes for each entry, and one more slot at the end for a null packet.
    private var storage = [UInt8](repeating: 0, count: (TSPadder.capacity + 1) * TSPacket.byteCount)
    /// The index of the first entry in `storage`.
    private var head = 0
    /// How many entries may be given.
    private var readyCount = 0
    /// Since when the entries have waited for a PCR.
    private var waitingSince = Instant.zero
    /// The input is a file, so that only its timestamps count.
    private var isStored = false
    /// The bytes of `storage` that the packetizer has yet to take of the current slot.
    private var unsent = 0..<0
    /// The time of the next slot, and its fraction of a tick multiplied by the bit rate.
    private var slot: (time: Int64, remainder: Int64)?
    private var lastSlotTime = Int64.min
    private var lastReference: Int64?
    private var delayLimit = TSPadder.delayBounds.upperBound
    private var hasReportedExcess = false
    private var hasReportedNoClock = false
    private var hasReportedRTP = false

    /// A padder to `bitRate` bits per second, which must be positive.
    package init(bitRate: Int) {
        precondition(bitRate > 0)
        self.bitRate = Int64(bitRate)
        var bytes = storage.mutableSpan
        var raw = MutableRawSpan(_elements: &bytes)
        ClockReference.writeNullPacket(into: &raw, at: TSPadder.capacity * TSPacket.byteCount)
    }

    /// Pads the bytes of `input` into `packetizer`, and leaves what finds no space. RTP packets pass unpadded.
    package mutating func process(
        _ input: inout PacketBatch, through packetizer: inout TSPacketizer, into output: inout PacketBatch,
        context: inout StageContext
    ) {
        while give(to: &packetizer, into: &output, context: &context), !input.isEmpty {
            if input[0].info.flags.contains(.hasSequence) {
                if !hasReportedRTP {
                    context.report(
                        .notice("RTP packets are not padded to the mux rate; put depacketize first"))
                }
                hasReportedRTP = true
                return packetizer.process(&input, into: &output, context: &context)
            }
            isStored = input[0].info.flags.delivery == .stored
            let count = take(input[0], context: &context)
            if count == input[0].byteCount { _ = input.popFirst() } else { input[0].removeFirst(count) }
        }
    }

    /// When ``advance(through:into:context:)`` is wanted: packets wait for a PCR.
    package var nextDeadline: Instant? {
        guard !entries.isEmpty, readyCount == 0, unsent.isEmpty, !isReferenceExpected else { return nil }
        return waitingSince + TSPadder.holdTimeout
    }

    /// A pause in the reading of a file, as behind a slow filter, says nothing about its clock. Its next PCR is missing
    /// only when more packets wait than the mux rate carries within the timeout.
    private var isReferenceExpected: Bool {
        let timeoutBitCount = bitRate / 1000 * (TSPadder.holdTimeout.count / 1_000_000)
        return isStored && lastReference != nil && entries.count * TSPacket.byteCount * 8 < timeoutBitCount
    }

    /// Gives what is ready, and what has waited too long for a PCR.
    package mutating func advance(
        through packetizer: inout TSPacketizer, into output: inout PacketBatch, context: inout StageContext
    ) {
        if let deadline = nextDeadline, deadline <= context.now { guess(context: &context) }
        _ = give(to: &packetizer, into: &output, context: &context)
    }

    /// The stream has ended: gives all that is held. Call until it returns true.
    package mutating func finish(
        through packetizer: inout TSPacketizer, into output: inout PacketBatch, context: inout StageContext
    ) -> Bool {
        while give(to: &packetizer, into: &output, context: &context) {
            if !entries.isFull, case .stray(let count) = framer.remainder() {
                var offset = 0
                add(.stray(count), RawSpan(), offset: &offset, context: &context)
            } else if entries.isEmpty {
                return true
            } else {
                guess(context: &context)
            }
        }
        return false
    }

    // MARK: Taking

    /// Takes as many bytes of `packet` as there is space for. Only after all that is ready has been given.
    private mutating func take(_ packet: borrowing Packet, context: inout StageContext) -> Int {
        var offset = 0
        while !entries.isFull {
            let piece = framer.next(packet.bytes, &offset)
            if piece == .none { return offset }
            add(piece, packet.bytes, offset: &offset, context: &context)
        }
        if readyCount == 0 { guess(context: &context) }
        return offset
    }

    private mutating func add(
        _ piece: TSFramer.Piece, _ bytes: RawSpan, offset: inout Int, context: inout StageContext
    ) {
        var count = TSPacket.byteCount
        var isPacket = true
        if case .stray(let strayCount) = piece { (count, isPacket) = (strayCount, false) }
        let start = (head + entries.count) % TSPadder.capacity * TSPacket.byteCount
        if piece == .packetInInput {
            TSPadder.copy(bytes.extracting(offset..<offset + count), to: &storage, at: start)
        } else {
            framer.copyCarried(count, to: &storage, at: start)
        }
        framer.take(piece, offset: &offset)
        defer { position += Int64(count) }
        // A second reference, not a copy: a span of `self` could not be held across the changes below.
        let all = storage
        let stored = RawSpan(_elements: all.span).extracting(start..<start + count)
        if isPacket, TSPacket.pid(of: stored) == TSPacket.nullPID { return }
        if entries.count == readyCount { waitingSince = context.now }
        entries.append(Entry(position: position, byteCount: count))
        guard isPacket else { return }
        let lead = TSPadder.decodingLead(of: stored, lastReference: &lastReference)
        let finding = finder.examine(stored, at: position)
        if let lead { delayLimit = max(TSPadder.delayBounds.lowerBound, min(delayLimit, lead / 2)) }
        switch finding {
        case .none: return
        case .reference(let value, let isDiscontinuity):
            _ = timeline.add(value, at: position, isDiscontinuity: isDiscontinuity)
        case .changed(let first, let last): changeClock(first: first, last: last)
        }
        setTimes()
    }

    private static func copy(_ bytes: RawSpan, to storage: inout [UInt8], at start: Int) {
        var target = storage.mutableSpan
        for index in 0..<bytes.byteCount { target[start &+ index] = bytes.uint8(at: index) }
    }

    /// Ticks from the last PCR to the decoding time of the frame that starts in the packet `bytes`.
    private static func decodingLead(of bytes: RawSpan, lastReference: inout Int64?) -> Int64? {
        guard let packet = TSPacket(parsing: bytes), !packet.flags.contains(.hasTransportError) else {
            return nil
        }
        if packet.flags.contains(.hasClockReference) { lastReference = packet.clockReference }
        guard packet.flags.contains(.startsUnit), packet.scrambling == 0, let lastReference,
            let unit = PESHeader(parsing: bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)),
            unit.isVideo || unit.isAudio, let time = unit.decodingTime ?? unit.presentationTime
        else { return nil }
        let lead = ClockReference.step(from: lastReference, to: time * 300)
        // A frame that seems late is on another program's clock, or behind a jump.
        return lead > 0 ? lead : nil
    }

    // MARK: Time

    private mutating func changeClock(first: ClockFinder.Sample, last: ClockFinder.Sample?) {
        timeline.changeClock()
        _ = timeline.add(first.value, at: first.position)
        if let last { _ = timeline.add(last.value, at: last.position) }
    }

    private mutating func setTimes() {
        guard let known = timeline.knownPosition else { return }
        while readyCount < entries.count, entries[readyCount].position <= known {
            entries[readyCount].time = timeline.time(at: entries[readyCount].position).ticks
            readyCount += 1
        }
    }

    /// Makes all entries ready without a PCR: at the last measured rate, or unpadded where there is none.
    private mutating func guess(context: inout StageContext) {
        if !timeline.isRateKnown, let found = finder.fallBack() {
            changeClock(first: found.first, last: found.last)
            setTimes()
        }
        if timeline.isRateKnown {
            timeline.extend(to: position)
            return setTimes()
        }
        readyCount = entries.count
        if hasReportedNoClock { return }
        hasReportedNoClock = true
        context.report(
            .notice("the transport stream is not padded to the mux rate until it has a clock (PCR)"))
    }

    // MARK: Giving

    /// Gives the slots that are ready; false when not all found space.
    private mutating func give(
        to packetizer: inout TSPacketizer, into output: inout PacketBatch, context: inout StageContext
    ) -> Bool {
        while true {
            packetizer.release(into: &output)
            if unsent.isEmpty, readyCount == 0 { return true }
            if output.isFull { return false }
            if unsent.isEmpty { unsent = fillSlot(context: &context) }
            let before = packetizer.timedCount
            let count = packetizer.take(
                RawSpan(_elements: storage.span).extracting(unsent), arrival: context.now, context: &context)
            unsent = unsent.dropFirst(count)
            waitingSince = context.now
            if count == 0, packetizer.timedCount == before { return false }
        }
    }

    /// Chooses what goes into the next slot, and returns its index in `storage`.
    private mutating func fillSlot(context: inout StageContext) -> Range<Int> {
        let entry = entries[0]
        let start = head * TSPacket.byteCount
        if let time = entry.time {
            var now = slot ?? (time, 0)
            if now.time - time > delayLimit {
                now = (max(time + delayLimit, lastSlotTime + TSPadder.shortestSlot), 0)
                reportExcess(context: &context)
            }
            let byteCount = now.time < time ? TSPacket.byteCount : entry.byteCount
            let ticks = now.remainder + Int64(byteCount * 8) * MediaTime.ticksPerSecond
            slot = (now.time + ticks / bitRate, ticks % bitRate)
            lastSlotTime = now.time
            if now.time < time { return TSPadder.capacity * TSPacket.byteCount..<storage.count }
            if entry.byteCount == TSPacket.byteCount { correctReference(at: start, by: now.time - time) }
        }
        _ = entries.popFirst()
        head = (head + 1) % TSPadder.capacity
        readyCount -= 1
        return start..<start + entry.byteCount
    }

    private mutating func correctReference(at start: Int, by delay: Int64) {
        guard let packet = TSPacket(parsing: RawSpan(_elements: storage.span), at: start),
            packet.flags.contains(.hasClockReference), !packet.flags.contains(.hasTransportError)
        else { return }
        var bytes = storage.mutableSpan
        var raw = MutableRawSpan(_elements: &bytes)
        ClockReference.write(packet.clockReference + delay, into: &raw, at: start + 6)
    }

    private mutating func reportExcess(context: inout StageContext) {
        if hasReportedExcess { return }
        hasReportedExcess = true
        context.report(
            .notice(
                "the stream is faster than the mux rate of \(bitRate / 1000) kbit/s; nothing is dropped, but its rate "
                    + "is not constant: raise the mux rate"))
    }
}
