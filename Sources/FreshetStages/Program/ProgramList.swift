import FreshetCore
import FreshetWire

/// The programs that a transport stream's PAT lists, over all its sections (ISO/IEC 13818-1 §2.4.4.3).
///
/// Each section replaces the entries of the one before it, whatever its version: a source that restarts may repeat one.
struct ProgramList {
    /// Far more than a multiplex has.
    private static let entryLimit = 2048

    private var entries: [(section: UInt8, program: ProgramEntry)] = []
    private var version: UInt8?
    /// The sections of this version that have come.
    private var hasSection = [Bool](repeating: false, count: 256)
    /// True when all sections of the current version have come.
    private(set) var isComplete = false

    init() { entries.reserveCapacity(ProgramList.entryLimit) }

    /// The numbers of the programs, in rising order.
    var numbers: [UInt16] { Set(entries.map(\.program.programNumber)).sorted() }

    /// Takes a section of the PAT. Returns the PID of the PMT of program `number`, if this section lists it.
    mutating func take(_ section: borrowing TableSection, lookingFor number: UInt16) -> UInt16? {
        let (current, last) = (section.number, section.lastNumber)
        if version != section.version {
            version = section.version
            for index in 0..<hasSection.count { hasSection[index] = false }
        }
        hasSection[Int(current)] = true
        isComplete = !hasSection[...Int(last)].contains(false)
        entries.removeAll { $0.section == current || $0.section > last }
        var mapPID: UInt16?
        for index in 0..<section.programCount {
            // Number 0 is the network information table.
            guard let program = section.program(at: index), program.programNumber != 0 else { continue }
            if program.programNumber == number { mapPID = program.mapPID }
            if entries.count < ProgramList.entryLimit { entries.append((current, program)) }
        }
        return mapPID
    }

    /// True when the program `number` is listed.
    func has(_ number: UInt16) -> Bool { entries.contains { $0.program.programNumber == number } }

    /// True when another program than `number` has its PMT on `pid`.
    func isShared(_ pid: UInt16, by number: UInt16) -> Bool {
        entries.contains { $0.program.mapPID == pid && $0.program.programNumber != number }
    }
}
