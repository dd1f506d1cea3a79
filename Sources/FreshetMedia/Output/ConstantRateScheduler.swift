import FreshetCore
import FreshetWire

/// Reorders the packets of a constant-rate transport stream, so that no decoder's buffer overflows.
///
/// libavformat sends every frame as early as its delay allows, which is far more than the buffers of audio and MPEG-2 video
/// hold. Their packets wait here, and take the place of later ones. One packet leaves for each that comes, so the rate and
/// the clock stay as they are. Times are ticks of 27 MHz that do not wrap.
final class ConstantRateScheduler: MuxedBytes {
    /// A frame that is further from the clock has a wrong time, and does not wait.
    private static let longestWait = 2 * MediaTime.ticksPerSecond
    /// ETSI TR 101 290 allows 0.5 s between two PATs.
    private static let tableInterval = MediaTime.ticksPerSecond / 10

    private let rate: PacketRate
    private let clockInterval: Int64
    private let output: MuxedBytes
    private var tables = ProgramReader()
    private var clockPID = TSPacket.nullPID
    private var mpegVideoPIDs: [UInt16] = []
    /// The streams that wait for space, with the video last, and the packets that do not.
    private var held: [HeldStream] = []
    private var others = TSPacketQueue()
    /// The last PCR that has come, and the packets since.
    private var reference: Int64?
    private var packetCount = 0
    /// When the last PCR has left, and whether that was in the last packet.
    private var lastClock: Int64?
    private var followsClock = false
    private var stamper = PacketStamper()
    private var ready: [UInt8] = []

    /// A scheduler into `output` for a stream of `muxRate` bits a second.
    init(muxRate: Int, clockIntervalMicroseconds: Int64, into output: MuxedBytes) {
        rate = PacketRate(bitsPerSecond: muxRate)
        clockInterval = clockIntervalMicroseconds * 27
        self.output = output
    }

    /// Takes whole packets.
    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        for offset in stride(from: 0, through: bytes.count - TSPacket.byteCount, by: TSPacket.byteCount) {
            take(UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + TSPacket.byteCount]))
            sendNext()
        }
        return flush()
    }

    /// The muxer has ended. The stream goes on, with its tables, until all that waits is sent.
    func finish() {
        var lastTables = now
        while others.count > 0 || held.contains(where: { $0.packets.count > 0 }) {
            if now - lastTables >= ConstantRateScheduler.tableInterval, others.count == 0 {
                others.append(tables.tables)
                lastTables = now + 2 * Int64(others.count) * period
            }
            sendNext()
        }
        _ = flush()
    }

    /// When the next packet leaves.
    private var now: Int64 { (reference ?? 0) + rate.ticks(ofPackets: packetCount) }

    private var period: Int64 { rate.ticks(ofPackets: 1) }

    private func flush() -> Int32 {
        defer { ready.removeAll(keepingCapacity: true) }
        return ready.isEmpty ? 0 : ready.withUnsafeBytes(output.write)
    }

    private func take(_ bytes: UnsafeRawBufferPointer) {
        guard let packet = TSPacket(parsing: bytes.bytes), packet.pid != TSPacket.nullPID else { return }
        if tables.wants(packet) { takeTable(packet, bytes: bytes) }
        if packet.flags.contains(.hasClockReference) {
            let step = ClockReference.step(from: now % ClockReference.modulus, to: packet.clockReference)
            reference = reference == nil ? packet.clockReference : now + step
            packetCount = 0
            // The clock has jumped back, so the times of what waits mean nothing any more.
            if step < -ConstantRateScheduler.longestWait { release { _ in true } }
        }
        guard packet.flags.contains(.hasPayload) else { return }
        if packet.flags.contains(.startsUnit), reference != nil { beginFrame(packet, bytes: bytes) }
        guard let stream = held.first(where: { $0.pid == packet.pid }) else { return others.append(bytes) }
        stream.append(packet, bytes: bytes)
    }

    private func takeTable(_ packet: TSPacket, bytes: UnsafeRawBufferPointer) {
        var listed: [UInt16]?
        tables.take(packet, bytes: bytes.bytes) { map in
            clockPID = map.clockPID ?? clockPID
            listed = []
            mpegVideoPIDs = []
            var streams = map.streams
            while let stream = streams.next() {
                listed?.append(stream.pid)
                if stream.isMPEGVideo { mpegVideoPIDs.append(stream.pid) }
            }
        }
        // Receivers ignore what comes of a track after the PMT that ends it.
        if let listed { release { !listed.contains($0.pid) } }
    }

    /// Lets the packets of the streams that have `ended` go without waiting.
    private func release(_ hasEnded: (HeldStream) -> Bool) {
        var packets: [UInt8] = []
        for stream in held where hasEnded(stream) {
            while stream.packets.count > 0 { stream.send(at: now, to: &packets) }
        }
        others.append(packets)
        held.removeAll(where: hasEnded)
    }

    private func beginFrame(_ packet: TSPacket, bytes: UnsafeRawBufferPointer) {
        let payload = UnsafeRawBufferPointer(rebasing: bytes[packet.payloadOffset...])
        guard let header = PESHeader(parsing: payload.bytes), let time = header.time else { return }
        let size =
            mpegVideoPIDs.contains(packet.pid)
            ? DecoderBufferSize.ofMPEGVideo(in: payload.bytes)
            : header.isVideo ? nil : DecoderBufferSize.ofAudio(in: payload.bytes)
        if size != nil, !held.contains(where: { $0.pid == packet.pid }) {
            held.insert(
                HeldStream(pid: packet.pid, isVideo: header.isVideo), at: header.isVideo ? held.count : 0)
        }
        let wait = ClockReference.step(from: now % ClockReference.modulus, to: time * 300)
        held.first { $0.pid == packet.pid }?
            .beginFrame(at: now + (wait > ConstantRateScheduler.longestWait ? 0 : wait), bufferSize: size)
    }

    /// Sends audio first, since its buffer is the smallest, and MPEG-2 video last.
    private func sendNext() {
        let time = now
        // The other streams take a part of the rate.
        let stream = held.first {
            $0.isReady(at: time, period: period * 5 / 4) && (!$0.isVideo || others.count == 0)
        }
        let next = stream?.packets.first ?? others.first
        let start = ready.count
        let sinceClock = lastClock.map { time - $0 } ?? 0
        let needsClock =
            next == nil
            ? sinceClock >= clockInterval / 2 : sinceClock + period > clockInterval && !followsClock
        if needsClock, next?.flags.contains(.hasClockReference) != true {
            ready += ClockReference.packet(pid: clockPID, ticks: 0)
        } else if let stream {
            stream.send(at: time, to: &ready)
        } else if next != nil {
            others.moveFirst(to: &ready)
        } else {
            ready += TSPacket.nullBytes
        }
        stamp(at: start, time: time)
        packetCount += 1
    }

    /// Sets the continuity counter and the PCR of the packet at `offset`.
    private func stamp(at offset: Int, time: Int64) {
        guard let packet = TSPacket(parsing: ready.span.bytes, at: offset) else { return }
        followsClock = packet.flags.contains(.hasClockReference)
        if lastClock == nil, reference != nil { lastClock = time - clockInterval }
        stamper.stamp(packet, in: &ready, at: offset, clock: followsClock ? time : nil)
        if followsClock { lastClock = time }
    }
}
