/// Follows a transport stream to the PMT of its main program: the first one that arrives (see `MainProgram`).
public struct ProgramReader: Sendable {
    /// The main program; before a PAT has come, number 0 on the null PID.
    public private(set) var program = ProgramEntry(programNumber: 0, mapPID: TSPacket.nullPID)
    /// All programs.
    package private(set) var directory = ProgramDirectory()
    /// The last PAT and the main program's last PMT, each in packets of its own.
    package private(set) var associationPackets: [UInt8] = []
    package private(set) var mapPackets: [UInt8] = []
    /// How often the main program's PMT was read.
    package private(set) var mapCount = 0
    private var choice = MainProgram()

    /// A reader that has seen nothing.
    public init() {}

    /// The last PAT and the program's last map, in packets of their own: what a stream that begins here needs in front.
    public var tables: [UInt8] { associationPackets + mapPackets }

    /// False while the main program of a multiplex has had no frame.
    package var isChosen: Bool { directory.programs.count == 1 || choice.hasArrived }
    /// True while another program than the main one plays.
    package var hasAlternative: Bool { choice.hasAlternative }

    /// True for a packet on the PID of the PAT or of the main program's PMT.
    @inlinable public func wants(_ packet: TSPacket) -> Bool {
        packet.pid == TSPacket.programAssociationPID || packet.pid == program.mapPID
    }

    /// Takes the packet at `offset` of `bytes`, whose header is `packet`. Calls `body` with the main program's PMT whenever
    /// that has come, or the main program has changed. A reader that is given only the packets that it ``wants(_:)`` stays
    /// with the first program.
    @inline(__always)
    public mutating func take(
        _ packet: TSPacket, bytes: RawSpan, at offset: Int = 0, _ body: (borrowing TableSection) -> Void
    ) {
        if packet.flags.contains(.startsUnit) || directory.isInSection {
            read(packet, bytes: bytes, at: offset, body)
        }
    }

    private mutating func read(
        _ packet: TSPacket, bytes: RawSpan, at offset: Int, _ body: (borrowing TableSection) -> Void
    ) {
        let revision = directory.revision
        let former = program
        var hasMap = false
        let isTable = directory.take(packet, bytes: bytes, at: offset) { section in
            guard section.isCurrent else { return }
            if packet.pid == TSPacket.programAssociationPID, section.number == 0, section.firstProgram != nil
            {
                section.write(
                    pid: packet.pid, lastCounter: packet.continuityCounter, into: &associationPackets)
            } else if packet.pid == former.mapPID, section.tableID == TableSection.programMap,
                section.tableIDExtension == former.programNumber
            {
                section.write(pid: packet.pid, lastCounter: packet.continuityCounter, into: &mapPackets)
                hasMap = true
                body(section)
            }
        }
        if hasMap { mapCount += 1 }
        if directory.revision != revision { choice.follow(directory.programs) }
        if !isTable, directory.programs.count > 1,
            let time = PESHeader(leniently: packet, bytes: bytes, at: offset)?.time
        {
            choice.take(time: time, of: packet.pid)
        }
        guard choice.index < directory.programs.count, directory.programs[choice.index].entry != program
        else {
            return
        }
        let main = directory.programs[choice.index]
        let map = main.map
        program = main.entry
        guard let section = TableSection(parsing: RawSpan(_elements: map.span)) else { return }
        section.write(pid: program.mapPID, lastCounter: main.mapCounter, into: &mapPackets)
        body(section)
    }
}

extension TableSection {
    /// Writes the section into `packets`, in place of what is there: packets of its own on `pid`, the last of which has
    /// the continuity counter `lastCounter`.
    package func write(pid: UInt16, lastCounter: UInt8, into packets: inout [UInt8]) {
        let payloadByteCount = TSPacket.byteCount - 4
        // A pointer, 0, stands in front of the section.
        let count = (bytes.byteCount + payloadByteCount) / payloadByteCount
        packets.removeAll(keepingCapacity: true)
        packets += repeatElement(0xFF, count: count * TSPacket.byteCount)
        var output = packets.mutableSpan
        for index in 0..<count {
            let start = index * TSPacket.byteCount
            let counter = lastCounter &- UInt8(truncatingIfNeeded: count - 1 - index)
            output[start] = TSPacket.syncByte
            output[start + 1] = UInt8(truncatingIfNeeded: pid >> 8) | (index == 0 ? 0x40 : 0)
            output[start + 2] = UInt8(truncatingIfNeeded: pid)
            output[start + 3] = 0x10 | counter & 0x0F
            let first = index * payloadByteCount - 1
            for offset in first..<min(first + payloadByteCount, bytes.byteCount) {
                output[start + 4 + offset - first] = offset < 0 ? 0 : bytes.uint8(at: offset)
            }
        }
    }
}
