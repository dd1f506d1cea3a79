import FreshetCore
import FreshetWire

/// Writes the tables of a stream that has one program of a multiplex alone.
struct ProgramTracker {
    /// DVB's event information, and its table of this stream's present and following events.
    static let eventPID: UInt16 = 0x12
    private static let presentEventsTableID: UInt8 = 0x4E

    let number: UInt16
    /// Where its PMT is; `nil` while the PAT does not list it.
    private(set) var mapPID: UInt16?
    /// Other programs have their PMTs on that PID, so its packets cannot pass as they are.
    private(set) var isMapShared = false
    private(set) var pids = ProgramPIDs()
    /// The last continuity counter that was sent on the PMT's PID.
    var mapCounter: UInt8 = 0x0F
    var output = TablePackets()
    var notice: String?
    private(set) var search = ProgramSearch()
    private var hasMap = false
    private var directory = ProgramDirectory()
    private var association = TableWriter(pid: TSPacket.programAssociationPID)
    private var services = TableWriter(pid: ServiceTable.pid)
    private var eventCounter: UInt8 = 0x0F

    init(number: UInt16) { self.number = number }

    /// What the stream has in place of the program, in words.
    var alternatives: String { search.description(of: directory, without: number) }

    private mutating func reportMissing() {
        notice = "cannot find program \(number) in the stream; \(alternatives)"
    }

    /// A packet has come while the PAT does not list the program.
    mutating func notePacket() {
        if !directory.isComplete, search.notePacket() { reportMissing() }
    }

    /// Takes a packet of the PAT.
    mutating func take(association packet: TSPacket, bytes: RawSpan) {
        var hasEnded = false
        directory.take(packet, bytes: bytes) { section in
            guard section.tableID == TableSection.programAssociation, section.isCurrent else { return }
            hasEnded = section.number == section.lastNumber
            for index in 0..<section.programCount {
                guard let entry = section.program(at: index), entry.programNumber == number, number != 0
                else {
                    continue
                }
                return association.write(replacing: section, into: &output) { body in
                    body.append(bigEndian: UInt32(entry.programNumber) << 16 | 0xE000 | UInt32(entry.mapPID))
                }
            }
        }
        followDirectory()
        if !hasMap, hasEnded, search.noteAssociation() { reportMissing() }
    }

    private mutating func followDirectory() {
        let own = directory.programs.last { $0.entry.programNumber == number }?.entry
        // The streams of the old PMT pass until the new one has come.
        if own?.mapPID != mapPID, own != nil || directory.isComplete {
            mapPID = own?.mapPID
            isMapShared = false
            hasMap = false
            if own == nil { pids.removeAll() }
        }
        // It stays so, since the source's continuity counters would not follow those written here.
        if directory.programs.contains(where: {
            $0.entry.mapPID == mapPID && $0.entry.programNumber != number
        }) {
            isMapShared = true
        }
    }

    /// Takes a packet on the PMT's PID. With `isWritten`, the program's own PMT is added to the output.
    mutating func take(map packet: TSPacket, bytes: RawSpan, isWritten: Bool) {
        directory.take(packet, bytes: bytes) { section in
            guard section.tableID == TableSection.programMap, section.tableIDExtension == number else {
                return
            }
            if isWritten { output.add(section: section.bytes, pid: packet.pid, counter: &mapCounter) }
            guard section.isCurrent else { return }
            pids.read(section)
            hasMap = true
            if search.noteFound() { notice = "program \(number) is there now" }
        }
    }

    /// Takes a section on the SDT's PID.
    mutating func take(services section: borrowing TableSection) {
        guard section.tableID == ServiceTable.tableID, section.isCurrent else { return }
        var isWritten = directory.isComplete && mapPID == nil
        ServiceTable.forEachService(in: section) { id, service in
            if !hasMap { search.note(service: service, number: id) }
            guard id == number, !isWritten else { return }
            isWritten = true
            services.write(replacing: section, into: &output) { body in
                for index in 0..<ServiceTable.headByteCount { body.append(section.body.uint8(at: index)) }
                for index in 0..<service.byteCount { body.append(service.uint8(at: index)) }
            }
        }
    }

    /// Takes a section on the EIT's PID. Each is about one service.
    mutating func take(events section: borrowing TableSection) {
        guard section.tableID == ProgramTracker.presentEventsTableID, section.tableIDExtension == number
        else {
            return
        }
        output.add(section: section.bytes, pid: ProgramTracker.eventPID, counter: &eventCounter)
    }
}
