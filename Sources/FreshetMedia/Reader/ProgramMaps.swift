import FreshetWire

/// Collects the PAT, the PMTs and the SDT of a transport stream.
struct ProgramMaps {
    private struct Table {
        var body: [UInt8]
        /// The section in packets of its own.
        var packets: [UInt8] = []

        init(_ section: borrowing TableSection, endingWith packet: TSPacket) {
            body = section.body.withUnsafeBytes { Array($0) }
            section.write(endingWith: packet, into: &packets)
        }
    }

    /// The SDT of this transport stream (ETSI EN 300 468 §5.2.3).
    private static let servicePID: UInt16 = 0x11
    private static let serviceTableID: UInt8 = 0x42
    /// A PMT is no longer awaited when the others have come so often, on average.
    private static let repetitionLimit = 4

    /// True when the PAT lists programs that are not followed.
    private(set) var hasOtherPrograms = false
    private let isFirstOnly: Bool
    private var assemblers = [
        TSPacket.programAssociationPID: SectionAssembler(), servicePID: SectionAssembler(),
    ]
    private var programs: [ProgramEntry] = []
    private var association: Table?
    /// By section number.
    private var services: [UInt8: Table] = [:]
    /// By program number.
    private var maps: [UInt16: Table] = [:]
    private var repetitionCount = 0
    private var hasChanged = false

    /// Maps of all programs, or of the first only.
    init(isFirstOnly: Bool) { self.isFirstOnly = isFirstOnly }

    /// True until a PMT has come.
    var isEmpty: Bool { maps.isEmpty }

    /// The tables as a transport stream.
    var packets: [UInt8] {
        let tables =
            services.sorted { $0.key < $1.key }.map(\.value) + [association]
            + programs.map { maps[$0.programNumber] }
        var packets = tables.flatMap { $0?.packets ?? [] }
        // Programs may share a PID, whose counter must rise.
        var counters: [UInt16: UInt8] = [:]
        for offset in stride(from: 0, to: packets.count, by: TSPacket.byteCount) {
            let pid = TSPacket.pid(of: packets.span.bytes, at: offset)
            packets[offset + 3] = 0x10 | counters[pid, default: 0] & 15
            counters[pid, default: 0] &+= 1
        }
        return packets
    }

    /// Looks at the next packet; true when the PMTs have changed and are complete. Their version is not trusted, because an
    /// encoder that restarts uses the same one.
    mutating func update(with packet: TSPacket, bytes: RawSpan) -> Bool {
        guard var assembler = assemblers.removeValue(forKey: packet.pid) else { return false }
        assembler.take(packet, bytes: bytes) { section in
            if section.isCurrent { store(section, endingWith: packet) }
        }
        assemblers[packet.pid] = assembler
        let isComplete =
            maps.count == programs.count || repetitionCount >= ProgramMaps.repetitionLimit * maps.count
        guard hasChanged, !maps.isEmpty, isComplete else { return false }
        hasChanged = false
        return true
    }

    private mutating func store(_ section: borrowing TableSection, endingWith packet: TSPacket) {
        let number = section.tableIDExtension
        if packet.pid == TSPacket.programAssociationPID, section.number == 0, section.firstProgram != nil {
            var listed: [ProgramEntry] = []
            for index in 0..<section.programCount {
                if let entry = section.program(at: index), entry.programNumber != 0 { listed.append(entry) }
            }
            association = Table(section, endingWith: packet)
            hasOtherPrograms = isFirstOnly && listed.count > 1
            follow(isFirstOnly ? [listed[0]] : listed)
        } else if packet.pid == ProgramMaps.servicePID, section.tableID == ProgramMaps.serviceTableID {
            services[section.number] = Table(section, endingWith: packet)
        } else if section.tableID == TableSection.programMap,
            programs.contains(where: { $0.programNumber == number && $0.mapPID == packet.pid })
        {
            let table = Table(section, endingWith: packet)
            if table.body == maps[number]?.body { repetitionCount += 1 } else { hasChanged = true }
            maps[number] = table
        }
    }

    private mutating func follow(_ next: [ProgramEntry]) {
        if next == programs { return }
        for old in programs where !next.contains(old) { maps[old.programNumber] = nil }
        assemblers = assemblers.filter { $0.key == ProgramMaps.servicePID }
        for entry in next { assemblers[entry.mapPID] = SectionAssembler() }
        programs = next
        repetitionCount = 0
        hasChanged = true
    }
}
