import FreshetCore
import FreshetWire

/// Follows one program through the tables of a multiplex, and writes the tables of a stream that has it alone.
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
    private var list = ProgramList()
    private var association = TableWriter(pid: TSPacket.programAssociationPID)
    private var services = TableWriter(pid: ServiceTable.pid)
    private var eventCounter: UInt8 = 0x0F

    init(number: UInt16) { self.number = number }

    /// What the stream has in place of the program, in words.
    var alternatives: String { search.description(of: list, without: number) }

    private mutating func reportMissing() {
        notice = "cannot find program \(number) in the stream; \(alternatives)"
    }

    /// A packet has come while the PAT does not list the program.
    mutating func notePacket() {
        if !list.isComplete, search.notePacket() { reportMissing() }
    }

    /// Takes a section on the PAT's PID.
    mutating func take(association section: borrowing TableSection) {
        guard section.tableID == TableSection.programAssociation, section.isCurrent else { return }
        if let pid = list.take(section, lookingFor: number) {
            // The streams of the old PMT pass until the new one has come.
            if pid != mapPID { (mapPID, isMapShared, hasMap) = (pid, false, false) }
            let entry = UInt32(number) << 16 | 0xE000 | UInt32(pid)
            association.write(replacing: section, into: &output) { body in
                for index in 0..<4 { body.append(UInt8(truncatingIfNeeded: entry >> (24 - 8 * index))) }
            }
        } else if list.isComplete, !list.has(number) {
            (mapPID, hasMap) = (nil, false)
            pids.removeAll()
        }
        // It stays so, since the source's continuity counters would not follow those written here.
        if let mapPID, list.isShared(mapPID, by: number) { isMapShared = true }
        if !hasMap, section.number == section.lastNumber, search.noteAssociation() { reportMissing() }
    }

    /// Takes a section on the PMT's PID. With `isWritten`, the program's own is added to the output.
    mutating func take(map section: borrowing TableSection, isWritten: Bool) {
        guard let mapPID, section.tableID == TableSection.programMap, section.tableIDExtension == number
        else {
            return
        }
        if isWritten { output.add(section: section.bytes, pid: mapPID, counter: &mapCounter) }
        guard section.isCurrent else { return }
        pids.read(section)
        hasMap = true
        if search.noteFound() { notice = "program \(number) is there now" }
    }

    /// Takes a section on the SDT's PID.
    mutating func take(services section: borrowing TableSection) {
        guard section.tableID == ServiceTable.tableID, section.isCurrent else { return }
        var isWritten = list.isComplete && mapPID == nil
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
