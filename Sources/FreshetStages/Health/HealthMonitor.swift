package import FreshetCore
import FreshetWire

/// Checks a transport stream by ETSI TR 101 290, and lists its programs.
///
/// A fault raises one indicator: what follows from it, such as the PCR that a lost packet had, raises none.
package struct HealthMonitor: ~Copyable {
    /// Further PIDs get only the checks of sync byte, transport error and continuity.
    private static let pidLimit = 255
    /// The CAT, and DVB's NIT, SDT and BAT, EIT, and TOT.
    private static let otherTablePIDs: [UInt16] = [0x01, 0x10, 0x11, 0x12, 0x14]
    /// After a loss of sync, so many good sync bytes in a row end it.
    private static let syncCount = 5

    /// The errors so far.
    package private(set) var counts = HealthCounts()
    /// Changes when ``programs`` may have.
    package private(set) var revision = 0
    private var directory = ProgramDirectory()
    private var listing = ProgramListing()
    private var clock = StreamClock()
    private var continuity = ContinuityChecker()
    private var monitors: [PIDMonitor] = []
    /// For each PID, its index in `monitors`, or 255.
    private var slots = [UInt8](repeating: .max, count: Int(TSPacket.nullPID) + 1)
    /// Packets in a row without the sync byte, and the good ones that are still needed after a loss of sync.
    private var sync = (badCount: 0, neededCount: 0)
    /// Packets whose PID is unknown. For a while they explain gaps in the continuity counters.
    private var (unreadableCount, unreadableTimer) = (0, RepetitionTimer())
    private var (position, isPadded) = (0, false)
    /// The header of the last packet, if that was audio or video and the stream's time has not moved since.
    private var frameHeader: UInt32?

    /// A monitor that has seen nothing.
    package init() { arrangeMonitors() }

    /// Its counts and programs.
    package var health: StreamHealth { StreamHealth(counts: counts, programs: programs) }

    /// The programs that the stream lists now.
    package var programs: [ProgramSummary] {
        listing.programs.map { program in
            var program = program
            for (index, track) in program.tracks.enumerated() {
                let slot = Int(slots[Int(track.pid)])
                guard slot < monitors.count else { continue }
                program.tracks[index].size = monitors[slot].pictureSize
                program.tracks[index].isScrambled = monitors[slot].isScrambled
            }
            return program
        }
    }

    /// Takes the stream's next packets, which came at `arrival`. Bytes behind the last whole one are an error of sync.
    package mutating func take(_ bytes: RawSpan, arrival: Instant) {
        if let step = clock.note(arrival: arrival) { advance(by: step) }
        var offset = skipContinuations(from: 0, in: bytes)
        while offset + TSPacket.byteCount <= bytes.byteCount {
            defer { offset += TSPacket.byteCount }
            frameHeader = nil
            position &+= 1
            let packet = TSPacket(parsing: bytes, at: offset)
            checkSync(isGood: packet != nil)
            guard let packet, !packet.flags.contains(.hasTransportError) else {
                if packet != nil { counts.add(.transport) }
                unreadableCount += 1
                unreadableTimer.reset()
                noteLoss(on: nil)
                continue
            }
            let own = bytes.extracting(offset..<offset + TSPacket.byteCount)
            guard take(packet, bytes: own, arrival: arrival), sync == (0, 0) else { continue }
            // A PCR may have moved the time, but its packet has an adaptation field, and none continues it.
            frameHeader = bytes.uint32(at: offset)
            offset += skipContinuations(from: offset + TSPacket.byteCount, in: bytes)
        }
        if bytes.byteCount % TSPacket.byteCount != 0 {
            frameHeader = nil
            checkSync(isGood: false)
        }
    }

    /// Most packets are from the middle of a frame, and after the first of those only their counters matter. Returns how
    /// many bytes from `start` on are such packets.
    private mutating func skipContinuations(from start: Int, in bytes: RawSpan) -> Int {
        guard let header = frameHeader else { return 0 }
        let count = continuity.skipContinuations(of: header, from: start, in: bytes)
        guard count > 0 else { return 0 }
        let last = start + (count - 1) * TSPacket.byteCount
        position &+= count
        frameHeader = bytes.uint32(at: last)
        monitors[Int(slots[Int(header >> 8 & 0x1FFF)])].tail = HealthMonitor.tail(of: bytes, at: last)
        return count * TSPacket.byteCount
    }

    /// What follows is another stream. The counts stay.
    package mutating func restart() {
        let kept = (counts, revision + 1)
        self = HealthMonitor()
        (counts, revision) = kept
    }

    private mutating func checkSync(isGood: Bool) {
        if isGood {
            if sync == (1, 0) { counts.add(.syncByte) }
            sync = (0, max(0, sync.neededCount - 1))
        } else {
            if sync == (1, 0) { counts.add(.syncLoss) }
            sync = (sync.badCount + 1, sync == (0, 0) ? 0 : HealthMonitor.syncCount)
        }
    }

    /// Returns true for a new packet of audio or video.
    private mutating func take(_ packet: TSPacket, bytes: RawSpan, arrival: Instant) -> Bool {
        guard packet.pid != TSPacket.nullPID else {
            isPadded = true
            return false
        }
        let slot = Int(slots[Int(packet.pid)])
        switch continuity.check(packet) {
        case .inOrder: break
        case .duplicate:
            // The same counter with other content follows 15 lost packets.
            guard slot < monitors.count, let tail = monitors[slot].tail,
                tail != HealthMonitor.tail(of: bytes, at: 0)
            else { return false }
            noteGap(of: 15, on: packet.pid)
        case .gap(let count): noteGap(of: count, on: packet.pid)
        }
        guard slot < monitors.count else { return false }
        if packet.flags.contains(.hasPayload) { monitors[slot].tail = HealthMonitor.tail(of: bytes, at: 0) }
        let sample = PCRChecker.Sample(value: packet.clockReference, position: position, arrival: arrival)
        let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        let (jumpCount, size) = (counts[.pcrDiscontinuity], monitors[slot].pictureSize)
        let wasScrambled = monitors[slot].isScrambled
        monitors[slot].take(packet, payload: payload, at: sample, isPadded: isPadded, counts: &counts)
        if monitors[slot].pictureSize != size || monitors[slot].isScrambled != wasScrambled { revision += 1 }
        if packet.flags.contains(.hasClockReference), monitors[slot].carriesClock,
            let step = clock.note(packet)
        {
            advance(by: counts[.pcrDiscontinuity] > jumpCount ? .zero : step)
        }
        if case .frames = monitors[slot].content { return true }
        guard case .table = monitors[slot].content else { return false }
        let formerRevision = directory.revision
        directory.take(packet, bytes: bytes) { _ in }
        if directory.revision != formerRevision {
            listing.read(directory)
            arrangeMonitors()
        }
        return false
    }

    private static func tail(of bytes: RawSpan, at offset: Int) -> UInt64 {
        bytes.uint64(at: offset + TSPacket.byteCount - 8)
    }

    private mutating func noteGap(of count: Int, on pid: UInt16) {
        if count <= unreadableCount { unreadableCount -= count } else { counts.add(.continuity) }
        noteLoss(on: pid)
    }

    private mutating func noteLoss(on pid: UInt16?) {
        for index in monitors.indices {
            monitors[index].noteLoss(isAffected: pid == nil || pid == monitors[index].pid)
        }
    }

    private mutating func advance(by step: Nanoseconds) {
        frameHeader = nil
        if unreadableTimer.advance(by: step, limit: .seconds(5)) { unreadableCount = 0 }
        for index in monitors.indices { monitors[index].advance(by: step, counts: &counts) }
    }

    /// Gives each PID that the tables name a monitor. One whose content is unchanged keeps its state.
    private mutating func arrangeMonitors() {
        let (programs, former) = (listing.programs, monitors)
        let clockPIDs = programs.compactMap(\.clockPID)
        var wanted: [(UInt16, PIDMonitor.Content)] = [(TSPacket.programAssociationPID, .table(.pat))]
        wanted += programs.map { ($0.mapPID, .table(.pmt)) }
        wanted += programs.flatMap(\.tracks).compactMap { track in
            track.codec.map { (track.pid, PIDMonitor.Content(codec: $0)) }
        }
        wanted += clockPIDs.map { ($0, .other) } + HealthMonitor.otherTablePIDs.map { ($0, .otherTables) }
        for monitor in former { slots[Int(monitor.pid)] = .max }
        (monitors, revision) = ([], revision + 1)
        for (pid, content) in wanted where slots[Int(pid)] == .max && monitors.count < HealthMonitor.pidLimit
        {
            let carriesClock = clockPIDs.contains(pid)
            let known = former.first {
                $0.pid == pid && $0.content == content && $0.carriesClock == carriesClock
            }
            slots[Int(pid)] = UInt8(monitors.count)
            monitors.append(known ?? PIDMonitor(pid: pid, content: content, carriesClock: carriesClock))
            monitors[monitors.count - 1].exemption = listing.exemptions[pid]
        }
    }
}
