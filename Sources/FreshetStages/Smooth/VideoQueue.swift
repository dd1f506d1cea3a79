import FreshetCore
import FreshetWire

/// The packets that smoothing moves: those of the video; and PAT, PMT and subtitles, which keep their position
/// between its frames.
///
/// Video is held as the bytes of its PES packets and is cut into TS packets again. So a PCR can go into any of them, and
/// needs no packet of its own. In the packets that it gives, the continuity counter is the `step` from the last one.
struct VideoQueue: ~Copyable {
    /// The payload of a PES packet or of a part of one, or else one TS packet that stays as it is.
    // Not private: Swift 6.3 then crashes in a debug build that compiles file by file.
    struct Unit {
        var pid: UInt16
        var counterStep: UInt8 = 1
        /// `nil` for a TS packet.
        var byteCount: Int?
        var isTable = false
        var startsFrame = false
        var isRandomAccess = false
    }

    private static let capacity = 4096
    /// More tables in a row belong to a pause of the video, and are spread like its frames.
    private static let tableRunLimit = 4
    private static let payloadByteCount = TSPacket.byteCount - 4
    /// An adaptation field's length and flags, without and with a PCR.
    private static let fieldByteCounts = (flags: 2, reference: 2 + ClockReference.byteCount)

    /// Has one frame for each unit.
    private(set) var schedule = SmoothingSchedule(capacity: VideoQueue.capacity)
    /// How many units have been removed.
    private(set) var removedCount = 0
    private var units = FixedRing<Unit>(capacity: VideoQueue.capacity)
    private var payload = ByteFIFO()
    private var packets = ByteFIFO()
    /// True while the last unit may grow. Only its full packets can be sent, since stuffing tells receivers that a frame
    /// ends.
    private(set) var isOpen = false
    /// The tables that came while it was open, and the times of the last one.
    private var deferred = (count: 0, earliest: Int64(0), deadline: Int64(0))
    private var hasReservedReference = false

    var isEmpty: Bool { units.isEmpty }
    var byteCount: Int { payload.count + packets.count }
    /// How many more TS packets surely fit.
    var freeCount: Int { units.freeCount - deferred.count }
    /// How many units have been added.
    var addedCount: Int { removedCount + units.count }
    /// The deadline of the last unit.
    var lastDeadline: Int64? { units.isEmpty ? nil : schedule.frames[units.count - 1].deadline }

    // MARK: Taking

    /// Adds a packet of the PAT, the PMT or subtitles.
    mutating func appendTable(_ bytes: RawSpan, step: UInt8, earliest: Int64, deadline: Int64) {
        packets.append(packet: bytes, counter: step)
        deferred = (deferred.count + 1, earliest, deadline)
        if !isOpen { close() }
    }

    /// The video from here on is for a decoder's buffer of `size` bytes; `nil` where that is not known.
    mutating func setDecoderBufferSize(_ size: Int?) { schedule.decoder.resize(to: size) }

    /// Adds a packet of the video.
    mutating func appendVideo(
        _ packet: TSPacket, bytes: RawSpan, step: UInt8, earliest: Int64, deadline: Int64
    ) {
        guard VideoQueue.canBeCut(packet, bytes: bytes) else {
            close()
            packets.append(packet: bytes, counter: step)
            return append(Unit(pid: packet.pid), earliest: earliest, deadline: deadline)
        }
        // A packet may be sent twice (ISO/IEC 13818-1 §2.4.3.3).
        guard packet.flags.contains(.hasPayload), step != 0 else { return }
        let startsFrame = packet.flags.contains(.startsUnit)
        if startsFrame || step != 1 || !isOpen {
            close()
            let unit = Unit(
                pid: packet.pid, counterStep: step, byteCount: 0, startsFrame: startsFrame,
                isRandomAccess: packet.flags.contains(.isRandomAccess))
            append(unit, earliest: earliest, deadline: deadline)
            isOpen = true
        }
        let last = units.count - 1
        payload.append(bytes.extracting(packet.payloadOffset..<TSPacket.byteCount))
        // Packets may be sent from the start of the interval in whose end there is space for them.
        if startsFrame {
            schedule.decoder.beginFrame(at: deadline + SmoothingLimits.margin + SmoothingLimits.interval)
        }
        schedule.decoder.extendFrame(by: packet.payloadByteCount)
        units[last].byteCount? += packet.payloadByteCount
        if units[last].startsFrame || last > 0 {
            schedule.frames[last].deadline = max(schedule.frames[last].deadline, deadline)
        }
        recount(last)
    }

    /// False for a packet that is scrambled or damaged, or whose adaptation field has more than a PCR and flags.
    private static func canBeCut(_ packet: TSPacket, bytes: RawSpan) -> Bool {
        packet.scrambling == 0 && !packet.flags.contains(.hasTransportError)
            && packet.flags.rawValue & 0x0F == 0
    }

    /// The last frame is whole.
    mutating func close() {
        if exchange(&isOpen, with: false) {
            let last = units.count - 1
            recount(last)
            if units[last].byteCount == 0 {
                _ = units.popLast()
                _ = schedule.frames.popLast()
            }
        }
        for _ in 0..<exchange(&deferred.count, with: 0) {
            append(
                Unit(pid: TSPacket.nullPID, isTable: true), earliest: deferred.earliest,
                deadline: deferred.deadline)
        }
    }

    /// The stream ends with the last frame, which must then not begin before `time`.
    mutating func holdLastFrame(until time: Int64) {
        guard let last = (0..<units.count).last(where: { units[$0].startsFrame }) else { return }
        let earliest = min(time, schedule.frames[last].deadline)
        for index in last..<units.count {
            schedule.frames[index].earliest = max(schedule.frames[index].earliest, earliest)
        }
    }

    private mutating func append(_ unit: Unit, earliest: Int64, deadline: Int64) {
        var frame = SmoothingSchedule.Frame(earliest: earliest, deadline: deadline, packetCount: 1)
        if !units.isEmpty {
            frame.earliest = max(earliest, schedule.frames[units.count - 1].earliest)
            frame.deadline = max(deadline, schedule.frames[units.count - 1].deadline)
        }
        units.append(unit)
        schedule.frames.append(frame)
    }

    private mutating func recount(_ index: Int) {
        guard let byteCount = units[index].byteCount else { return }
        let size = VideoQueue.payloadByteCount
        let total = byteCount + fieldByteCount(of: index)
        let isPartial = isOpen && index == units.count - 1
        schedule.frames[index].packetCount = (isPartial ? total : total + size - 1) / size
    }

    private func fieldByteCount(of index: Int) -> Int {
        if index == 0, hasReservedReference { return VideoQueue.fieldByteCounts.reference }
        return units[index].isRandomAccess ? VideoQueue.fieldByteCounts.flags : 0
    }

    // MARK: Giving

    /// True when the next packet is one of a few tables in front of video that may be sent before `time`.
    func hasTable(before time: Int64) -> Bool {
        let next = (0..<min(units.count, VideoQueue.tableRunLimit + 1)).first { !units[$0].isTable } ?? 0
        return next > 0 && schedule.frames[next].earliest < time
    }

    /// Makes space for a PCR in the next packet. False if that is not of `pid`, or cannot be sent before `time`.
    mutating func reserveReference(pid: UInt16, before time: Int64) -> Bool {
        guard !units.isEmpty, units[0].pid == pid, units[0].byteCount != nil,
            schedule.frames[0].earliest < time, schedule.frames[0].packetCount > 0
        else { return false }
        hasReservedReference = true
        recount(0)
        return true
    }

    /// Appends the next TS packet to `datagram`, at `time`. A PCR in it is left for the caller to write.
    mutating func give(into datagram: inout Packet, at time: Int64) {
        guard let byteCount = units[0].byteCount else {
            packets.withFirst(TSPacket.byteCount) { datagram.append($0) }
            packets.removeFirst(TSPacket.byteCount)
            return removeFirst()
        }
        let unit = units[0]
        let count = min(byteCount, VideoQueue.payloadByteCount - fieldByteCount(of: 0))
        let flags: UInt8 = (unit.isRandomAccess ? 0x40 : 0) | (hasReservedReference ? 0x10 : 0)
        datagram.append(byteCount: TSPacket.byteCount - count) {
            VideoQueue.writeHeader(of: unit, flags: flags, into: &$0)
        }
        payload.withFirst(count) { datagram.append($0) }
        payload.removeFirst(count)
        schedule.decoder.noteSent(count)
        schedule.decoder.advance(to: time)
        hasReservedReference = false
        units[0] = Unit(pid: unit.pid, byteCount: byteCount - count)
        if unit.startsFrame {
            schedule.frames[0].deadline = min(
                schedule.frames[0].deadline, time + SmoothingLimits.longestFrame)
        }
        if count == byteCount, !isOpen || units.count > 1 { removeFirst() } else { recount(0) }
    }

    /// Fills `bytes` with a TS header, and the rest of them with an adaptation field.
    private static func writeHeader(of unit: Unit, flags: UInt8, into bytes: inout MutableRawSpan) {
        let fieldByteCount = bytes.byteCount - 4
        bytes.write(TSPacket.syncByte, at: 0)
        bytes.write(unit.pid | (unit.startsFrame ? 0x4000 : 0), at: 1)
        bytes.write((fieldByteCount > 0 ? 0x30 : 0x10) | unit.counterStep, at: 3)
        guard fieldByteCount > 0 else { return }
        bytes.write(UInt8(fieldByteCount - 1), at: 4)
        for offset in 5..<bytes.byteCount { bytes.write(offset == 5 ? flags : 0xFF, at: offset) }
    }

    private mutating func removeFirst() {
        _ = units.popFirst()
        _ = schedule.frames.popFirst()
        removedCount += 1
    }
}
