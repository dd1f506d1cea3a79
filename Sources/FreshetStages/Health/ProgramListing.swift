import FreshetCore
import FreshetWire

/// The programs and tracks of a transport stream, as its health shows them.
struct ProgramListing {
    /// Further programs are left out.
    static let programLimit = 128

    private(set) var programs: [ProgramSummary] = []
    /// By PID, as the last PMT that listed it has said.
    private(set) var exemptions: [UInt16: TrackExemption] = [:]

    /// Reads the programs of `directory`.
    mutating func read(_ directory: ProgramDirectory) {
        programs = []
        for program in directory.programs.prefix(ProgramListing.programLimit) {
            var summary = ProgramSummary(number: program.entry.programNumber, mapPID: program.entry.mapPID)
            let map = program.map
            if let section = TableSection(parsing: RawSpan(_elements: map.span)) {
                summary.clockPID = section.clockPID
                var streams = section.streams
                while let stream = streams.next() {
                    exemptions[stream.pid] = TrackExemption(stream)
                    summary.tracks.append(.init(pid: stream.pid, codec: ProgramListing.codec(of: stream)))
                }
            }
            programs.append(summary)
        }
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
