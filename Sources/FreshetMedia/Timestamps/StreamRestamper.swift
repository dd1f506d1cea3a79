import FreshetCore
import FreshetWire

/// Lets one pass of a transport stream follow another without a jump: it moves PCRs, timestamps and continuity counters.
///
/// The first pass stays bit for bit. Times in tables and in private data (splice points) are left alone. After a pass whose
/// own clock jumps, the next one stays as it is too, and the seam is a jump.
struct StreamRestamper: ~Copyable {
    /// True when the current pass follows the one before without a jump.
    private(set) var isSteady = false
    private var times = PassTimes()
    /// False for a pass whose times are known from the one before.
    private var isMeasuring = true
    /// What is added to the times, in ticks of 27 MHz; to each PID's continuity counter; and to the versions of the tables.
    private var shift: Int64 = 0
    private var counterShifts = [UInt8](repeating: 0, count: 8192)
    private var versionShift: UInt8 = 0

    /// A restamper at the beginning of the first pass.
    init() {}

    /// When the last pass ends on the clock that was sent, in ticks of 27 MHz.
    var end: Int64? { times.end.map { ($0 + shift).wrappedTicks } }
    /// How long the current pass has played, in ticks of 27 MHz.
    var playedTicks: Int64 { times.playedTicks }

    /// Begins a pass that starts with `head`, or with `nil` one that has the same bytes as the last. If the file
    /// `isReplaced`, its tables get a new version. Returns how long the last pass has lasted, in ticks of 27 MHz.
    mutating func beginPass(head: PassTimes?, isReplaced: Bool) -> Int64 {
        let next = head ?? times
        let seam = times.seam(to: next)
        let length = seam?.length ?? times.playedTicks
        isSteady = seam != nil
        shift = seam.map { (shift + $0.step).wrappedTicks } ?? 0
        for pid in counterShifts.indices {
            counterShifts[pid] = isSteady ? counterShifts[pid] &+ times.counterStep(of: pid, to: next) : 0
        }
        if isReplaced, let last = times.mapVersions?.last, let first = next.mapVersions?.first {
            versionShift = (versionShift &+ last &+ 1 &- first) & 31
        }
        isMeasuring = head != nil
        if isMeasuring { times = PassTimes() }
        return length
    }

    /// Restamps the whole packets in `bytes`.
    mutating func pass(_ bytes: UnsafeMutableRawBufferPointer) {
        var offset = 0
        while let packet = TSPacket(parsing: UnsafeRawBufferPointer(bytes).bytes, at: offset) {
            let own = UnsafeMutableRawBufferPointer(rebasing: bytes[offset..<offset + TSPacket.byteCount])
            offset += TSPacket.byteCount
            if packet.pid == TSPacket.nullPID || packet.flags.contains(.hasTransportError) { continue }
            if isMeasuring { times.note(packet, bytes: UnsafeRawBufferPointer(own).bytes) }
            if isSteady { restamp(packet, own) }
        }
    }

    private func restamp(_ packet: TSPacket, _ bytes: UnsafeMutableRawBufferPointer) {
        bytes[3] = bytes[3] & 0xF0 | (packet.continuityCounter &+ counterShifts[Int(packet.pid)]) & 0x0F
        if packet.flags.contains(.hasClockReference) {
            var span = bytes.mutableBytes
            ClockReference.write(packet.clockReference + shift, into: &span, at: 6)
        }
        guard packet.beginsClearUnit else { return }
        let payload = UnsafeMutableRawBufferPointer(rebasing: bytes[packet.payloadOffset...])
        guard let header = PESHeader(parsing: UnsafeRawBufferPointer(payload).bytes) else {
            if versionShift != 0 { renewTable(in: payload) }
            return
        }
        guard let shown = header.presentationTime else { return }
        var span = payload.mutableBytes
        PESHeader.writeTime(shown + shift / 300, mark: header.decodingTime == nil ? 2 : 3, into: &span, at: 9)
        if let decoded = header.decodingTime {
            PESHeader.writeTime(decoded + shift / 300, mark: 1, into: &span, at: 14)
        }
    }

    /// Moves the version of a PAT or PMT that fits into one packet (ISO/IEC 13818-1 §2.4.4.4 and §2.4.4.9).
    private func renewTable(in payload: UnsafeMutableRawBufferPointer) {
        let view = UnsafeRawBufferPointer(payload)
        guard let table = TableSection.first(inPayload: view.bytes),
            [TableSection.programAssociation, TableSection.programMap].contains(table.tableID)
        else { return }
        let version = (table.version + versionShift) & 31
        let section = UnsafeMutableRawBufferPointer(
            rebasing: payload[(1 + Int(payload[0]))...].prefix(table.bytes.byteCount))
        section[5] = section[5] & 0xC1 | version << 1
        section.storeSectionChecksum()
    }
}

extension UnsafeMutableRawBufferPointer {
    /// Writes the CRC of the section in these bytes into their last four.
    func storeSectionChecksum() {
        let covered = UnsafeRawBufferPointer(rebasing: dropLast(4))
        storeBytes(of: SectionChecksum.of(covered.bytes).bigEndian, toByteOffset: count - 4, as: UInt32.self)
    }
}
