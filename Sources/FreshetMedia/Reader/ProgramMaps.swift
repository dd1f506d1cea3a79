import FreshetCore
import FreshetWire

/// Decides which programs of a transport stream are read, and gives their tables: the PAT, the PMTs and the SDT.
struct ProgramMaps {
    /// A PMT without its header and CRC.
    private struct Map: Equatable {
        var number: UInt16
        var pid: UInt16
        var body: [UInt8]
    }

    /// The SDT of this transport stream (ETSI EN 300 468 §5.2.3).
    private static let servicePID: UInt16 = 0x11
    private static let serviceTableID: UInt8 = 0x42
    /// A PMT is no longer awaited when the main one has come so often, or after so many PES packets.
    private static let repetitionLimit = 4
    private static let unitLimit = 1000
    /// What one section of a PAT holds.
    private static let programLimit = 253
    /// The stream type of private data, whose codec is then found by its content.
    private static let privateType: UInt8 = 0x06

    private let isMainOnly: Bool
    private var reader = ProgramReader()
    private var unlisted = UnlistedStreams()
    private var vacancies = UnlistedStreams.Vacancies()
    private var serviceAssembler = SectionAssembler()
    /// By section number.
    private var services: [UInt8: [UInt8]] = [:]
    /// The PMTs that are read.
    private var maps: [Map] = []
    /// True while the tables have changed, and `maps` do not show that.
    private var isOutdated = false
    /// The programs of the PAT. Their PMTs are awaited since the reader had `mapCount`, and for `unitCount` PES packets.
    private var entries: [ProgramEntry] = []
    private var awaited = (mapCount: 0, unitCount: 0)
    private var isAwaiting = true

    /// Maps of all programs, or of the main one only.
    init(isMainOnly: Bool) { self.isMainOnly = isMainOnly }

    /// True until a PMT is read.
    var isEmpty: Bool { maps.isEmpty }
    /// True until a PES packet has come in the clear.
    private(set) var hasNoFrames = true
    /// True when the PAT lists programs that are not followed.
    var hasOtherPrograms: Bool { isMainOnly && reader.directory.programs.count > 1 }
    /// True while one of those plays.
    var hasAlternative: Bool { isMainOnly && reader.hasAlternative }
    /// The number of the program that is read, in a multiplex of which only one is.
    var chosenNumber: UInt16? { hasOtherPrograms ? maps.first?.number : nil }

    /// The tables as a transport stream.
    var packets: [UInt8] {
        let others = entries.filter { entry in
            !maps.contains { $0.number == entry.programNumber }
        }
        var association: [UInt8] = []
        let listed = maps.map { ($0.number, $0.pid) } + others.map { ($0.programNumber, $0.mapPID) }
        for (number, pid) in listed.prefix(ProgramMaps.programLimit) {
            association.append(bigEndian: UInt32(number) << 16 | 0xE000 | UInt32(pid))
        }
        var packets = services.sorted { $0.key < $1.key }.flatMap(\.value)
        packets += ProgramMaps.packets(
            of: TableSection.programAssociation, Map(number: 1, pid: 0, body: association))
        for map in maps { packets += ProgramMaps.packets(of: TableSection.programMap, map) }
        // Programs may share a PID, whose counter must rise.
        var counters: [UInt16: UInt8] = [:]
        for offset in stride(from: 0, to: packets.count, by: TSPacket.byteCount) {
            let pid = TSPacket.pid(of: packets.span.bytes, at: offset)
            packets[offset + 3] = 0x10 | counters[pid, default: 0] & 15
            counters[pid, default: 0] &+= 1
        }
        return packets
    }

    /// Looks at the next packet; true when the PMTs to be read have changed.
    mutating func update(with packet: TSPacket, bytes: RawSpan) -> Bool {
        if packet.pid == ProgramMaps.servicePID { readServices(packet, bytes: bytes) }
        guard packet.flags.contains(.startsUnit) || reader.directory.isInSection else { return false }
        let former = (revision: reader.directory.revision, main: reader.program)
        reader.take(packet, bytes: bytes) { _ in }
        if former != (reader.directory.revision, reader.program) { noteChange() }
        if let header = PESHeader(leniently: packet, bytes: bytes) {
            awaited.unitCount += 1
            hasNoFrames = false
            if unlisted.take(header, on: packet.pid, vacancies: vacancies) { return stopWaiting() }
        }
        return isOutdated && isComplete && publish()
    }

    /// No more tables are awaited. Returns true when the PMTs to be read have changed.
    mutating func stopWaiting() -> Bool {
        isAwaiting = false
        if listedMaps.isEmpty { _ = unlisted.adoptAll() }
        return publish()
    }

    private var isComplete: Bool {
        if isMainOnly { return reader.isChosen || !isAwaiting }
        return !isAwaiting || reader.mapCount - awaited.mapCount > ProgramMaps.repetitionLimit
            || awaited.unitCount > ProgramMaps.unitLimit
            || reader.directory.programs.allSatisfy { !$0.map.isEmpty }
    }

    private mutating func noteChange() {
        isOutdated = true
        let programs = reader.directory.programs
        if exchange(&entries, with: programs.map(\.entry)) != entries {
            awaited = (reader.mapCount, 0)
            isAwaiting = true
        }
        vacancies = .init()
        for map in programs.map(\.map) {
            guard let section = TableSection(parsing: map.span.bytes) else { continue }
            var pids: [UInt16] = []
            var kinds = (hasVideo: false, hasAudio: false)
            var streams = section.streams
            while let stream = streams.next() {
                pids.append(stream.pid)
                if stream.isVideo {
                    kinds.hasVideo = true
                } else if stream.mayBePlayed {
                    kinds.hasAudio = true
                }
            }
            unlisted.noteListed(pids)
            guard programs.count == 1 else { continue }
            // A stray stream must not displace one that is played.
            vacancies = .init(video: !isMainOnly || !kinds.hasVideo, audio: !isMainOnly || !kinds.hasAudio)
        }
    }

    private var listedMaps: [Map] {
        reader.directory.programs.filter { !$0.map.isEmpty && (!isMainOnly || $0.entry == reader.program) }
            .map {
                Map(
                    number: $0.entry.programNumber, pid: $0.entry.mapPID,
                    body: Array($0.map.dropFirst(8).dropLast(4)))
            }
    }

    private mutating func publish() -> Bool {
        var next = listedMaps
        if next.isEmpty, let first = unlisted.adopted.first {
            var body: [UInt8] = []
            // The PCR PID, and no descriptors.
            body.append(bigEndian: UInt32(0xE000 | first) << 16 | 0xF000)
            let free = (0x20..<TSPacket.nullPID).last { !unlisted.adopted.contains($0) } ?? 0x20
            next = [Map(number: 1, pid: free, body: body)]
        }
        guard !next.isEmpty else { return false }
        for pid in unlisted.adopted where next[0].body.count + 17 <= TableSection.byteCountLimit {
            next[0].body.append(ProgramMaps.privateType)
            next[0].body.append(bigEndian: UInt32(0xE000 | pid) << 16 | 0xF000)
        }
        isOutdated = false
        isAwaiting = false
        return exchange(&maps, with: next) != next
    }

    private mutating func readServices(_ packet: TSPacket, bytes: RawSpan) {
        serviceAssembler.take(packet, bytes: bytes) { section in
            guard section.isCurrent, section.tableID == ProgramMaps.serviceTableID else { return }
            section.write(pid: packet.pid, lastCounter: 0, into: &services[section.number, default: []])
        }
    }

    /// The packets of a table of one section, in version 0.
    private static func packets(of tableID: UInt8, _ table: Map) -> [UInt8] {
        var section = [tableID]
        section.append(bigEndian: UInt32(0xB000 | (table.body.count + 9)) << 16 | UInt32(table.number))
        section += [0xC1, 0, 0] + table.body
        let checksum = SectionChecksum.of(section.span.bytes)
        section.append(bigEndian: checksum)
        var packets: [UInt8] = []
        TableSection(parsing: section.span.bytes)?.write(pid: table.pid, lastCounter: 0, into: &packets)
        return packets
    }
}
