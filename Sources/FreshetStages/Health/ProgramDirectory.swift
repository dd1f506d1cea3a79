import FreshetCore
import FreshetWire

/// Follows the PAT and all PMTs of a transport stream. It allocates only when a table changes.
struct ProgramDirectory {
    /// Further programs are left out.
    static let programLimit = 128

    private(set) var programs: [ProgramSummary] = []
    /// By PID, as the last PMT that listed it has said.
    private(set) var exemptions: [UInt16: TrackExemption] = [:]
    /// For each program, the section of the PAT that lists it and the CRC of its PMT.
    private var origins: [(section: UInt8, checksum: UInt32?)] = []
    /// The CRC of each section of the PAT.
    private var checksums: [UInt8: UInt32] = [:]

    /// Takes a section that came on `pid`, and returns whether the programs have changed.
    mutating func take(_ section: borrowing TableSection, on pid: UInt16) -> Bool {
        guard section.isCurrent else { return false }
        let (checksum, number) = (
            section.bytes.uint32(at: section.bytes.byteCount - 4), section.tableIDExtension
        )
        if pid == TSPacket.programAssociationPID, section.tableID == TableSection.programAssociation {
            guard checksums[section.number] != checksum else { return false }
            readAssociation(section)
            checksums[section.number] = checksum
            return true
        }
        guard section.tableID == TableSection.programMap,
            let index = programs.firstIndex(where: { $0.number == number && $0.mapPID == pid }),
            origins[index].checksum != checksum
        else { return false }
        (origins[index].checksum, programs[index].clockPID, programs[index].tracks) = (
            checksum, section.clockPID, []
        )
        var streams = section.streams
        while let stream = streams.next() {
            exemptions[stream.pid] = TrackExemption(stream)
            programs[index].tracks.append(.init(pid: stream.pid, codec: ProgramDirectory.codec(of: stream)))
        }
        return true
    }

    private mutating func readAssociation(_ section: borrowing TableSection) {
        let (current, last, former) = (section.number, section.lastNumber, Array(zip(programs, origins)))
        var next = former.filter { $1.section != current && $1.section <= last }
        for index in 0..<section.programCount where next.count < ProgramDirectory.programLimit {
            // Number 0 is the network information table.
            guard let entry = section.program(at: index), entry.programNumber != 0 else { continue }
            let known = former.first { $0.0.number == entry.programNumber && $0.0.mapPID == entry.mapPID }
            let program = known?.0 ?? ProgramSummary(number: entry.programNumber, mapPID: entry.mapPID)
            next.append((program, (current, known?.1.checksum)))
        }
        (programs, origins, checksums) = (next.map(\.0), next.map(\.1), checksums.filter { $0.key <= last })
    }

    /// By ISO/IEC 13818-1 table 2-34, ATSC A/52 annex A, and for private streams ETSI EN 300 468 annex D.
    private static func codec(of stream: borrowing ElementaryStream) -> String? {
        switch stream.streamType {
        case 0x01: return "mpeg1video"
        case 0x02: return "mpeg2video"
        case 0x03, 0x04: return "mp2"
        case 0x0F: return "aac"
        case 0x10: return "mpeg4"
        case 0x11: return "aac_latm"
        case 0x1B: return "h264"
        case 0x24: return "hevc"
        case 0x33: return "vvc"
        case 0x81: return "ac3"
        case 0x87: return "eac3"
        case 0x06:
            var name: String?
            Descriptors.forEach(0x6A, in: stream.descriptors) { _ in name = "ac3" }
            Descriptors.forEach(0x7A, in: stream.descriptors) { _ in name = "eac3" }
            // The registration descriptor has four letters.
            Descriptors.forEach(0x05, in: stream.descriptors) {
                if $0.byteCount >= 4, $0.uint32(at: 0) == 0x4F70_7573 { name = "opus" }
            }
            return name
        default: return nil
        }
    }
}
