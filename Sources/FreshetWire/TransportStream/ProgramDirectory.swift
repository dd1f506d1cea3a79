/// Follows the PAT and the PMTs of a transport stream (ISO/IEC 13818-1 §2.4.4). It allocates only when a table changes.
///
/// Versions are not trusted, because a source that restarts may repeat one.
package struct ProgramDirectory: Sendable {
    /// A program that the PAT lists.
    package struct Program: Sendable {
        /// Its number, and the PID of its PMT.
        package let entry: ProgramEntry
        /// The section of its PMT; empty until that has come.
        package fileprivate(set) var map: [UInt8] = []
        /// The continuity counter of the packet in which the PMT ended last.
        package fileprivate(set) var mapCounter: UInt8 = 0
        /// The section of the PAT that lists it.
        fileprivate var section: UInt8 = 0
    }

    /// Far more than a multiplex has. Further programs are left out.
    private static let programLimit = 2048

    /// In the order of the PAT.
    package private(set) var programs: [Program] = []
    /// Changes whenever ``programs`` do.
    package private(set) var revision = 0
    /// True while a section has begun that goes on in a later packet.
    package private(set) var isInSection = false
    /// The version and the CRC of each section of the PAT.
    private var sections: [(number: UInt8, version: UInt8, checksum: UInt32)] = []
    private var lastSectionNumber: UInt8 = 0
    /// The PIDs of the tables, and an assembler for each that has had a packet.
    private var pids = [TSPacket.programAssociationPID]
    private var assemblers: [SectionAssembler?] = [nil]

    /// A directory that has seen nothing.
    package init() {}

    /// True when all sections of the PAT have come, in one version.
    package var isComplete: Bool {
        sections.count == Int(lastSectionNumber) + 1
            && sections.allSatisfy { $0.version == sections[0].version }
    }

    /// Takes the packet at `offset` of `bytes`, whose header is `packet`. If it is on the PID of the PAT or of a PMT, calls
    /// `body` with each section that it completes, and returns true.
    @discardableResult
    package mutating func take(
        _ packet: TSPacket, bytes: RawSpan, at offset: Int = 0, _ body: (borrowing TableSection) -> Void
    ) -> Bool {
        guard isInSection || packet.flags.contains(.startsUnit), let index = pids.firstIndex(of: packet.pid)
        else { return false }
        var assembler = assemblers[index].take() ?? SectionAssembler(acceptsConstantError: true)
        assembler.take(packet, bytes: bytes, at: offset) { section in
            if section.isCurrent { store(section, endingWith: packet) }
            body(section)
        }
        // The PAT keeps the first index when it changes the others.
        assemblers[index] = assembler
        isInSection = assemblers.contains { $0?.isInSection == true }
        return true
    }

    private mutating func store(_ section: borrowing TableSection, endingWith packet: TSPacket) {
        if packet.pid == TSPacket.programAssociationPID {
            if section.tableID == TableSection.programAssociation { readAssociation(section) }
            return
        }
        let entry = ProgramEntry(programNumber: section.tableIDExtension, mapPID: packet.pid)
        guard section.tableID == TableSection.programMap,
            let index = programs.firstIndex(where: { $0.entry == entry })
        else { return }
        programs[index].mapCounter = packet.continuityCounter
        let bytes = section.bytes
        let former = programs[index].map
        var offset = 0
        while offset < min(former.count, bytes.byteCount), former[offset] == bytes.uint8(at: offset) {
            offset += 1
        }
        if offset == bytes.byteCount { return }
        programs[index].map = (0..<bytes.byteCount).map { bytes.uint8(at: $0) }
        revision += 1
    }

    private mutating func readAssociation(_ section: borrowing TableSection) {
        let number = section.number
        let last = section.lastNumber
        let checksum = section.bytes.uint32(at: section.bytes.byteCount - 4)
        if sections.contains(where: { $0.number == number && $0.checksum == checksum }) { return }
        sections.removeAll { $0.number == number || $0.number > last }
        sections.append((number, section.version, checksum))
        lastSectionNumber = last
        let former = Dictionary(programs.map { ($0.entry, $0) }) { first, _ in first }
        programs.removeAll { $0.section == number || $0.section > last }
        var listed = Set(programs.map(\.entry))
        for index in 0..<section.programCount where programs.count < ProgramDirectory.programLimit {
            // Number 0 is the network information table.
            guard let entry = section.program(at: index), entry.programNumber != 0,
                listed.insert(entry).inserted
            else { continue }
            var program = former[entry] ?? Program(entry: entry)
            program.section = number
            programs.append(program)
        }
        programs.sort { $0.section < $1.section }
        let known = Dictionary(uniqueKeysWithValues: zip(pids, assemblers))
        pids = [pids[0]] + Set(programs.map(\.entry.mapPID)).subtracting([pids[0]]).sorted()
        assemblers = pids.map { known[$0] ?? nil }
        revision += 1
    }
}
