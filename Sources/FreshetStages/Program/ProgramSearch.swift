import FreshetCore
import FreshetWire

/// Decides when to report that a program is missing, and collects the names of the others for that notice.
struct ProgramSearch {
    /// The names come with the SDT, at least every 2 s. So many PATs take about 3 s.
    private static let associationLimit = 30
    /// More than half a second at 100 Mbit/s, in which a PAT must come.
    private static let packetLimit = 50_000
    private static let listedLimit = 64

    /// The program's PMT has come at some time.
    private(set) var hasFound = false
    /// It has been reported as missing, and has not come since.
    private(set) var isReported = false
    private var associationCount = 0
    private var packetCount = 0
    private var names: [UInt16: String] = [:]

    /// The program's PMT has come. Returns true if it was reported as missing.
    mutating func noteFound() -> Bool {
        (hasFound, associationCount) = (true, 0)
        defer { isReported = false }
        return isReported
    }

    /// A whole PAT has come while the program is missing. Returns true when that is to be reported.
    mutating func noteAssociation() -> Bool {
        associationCount += 1
        return isDue(associationCount >= ProgramSearch.associationLimit)
    }

    /// A packet has come before the first PAT. Returns true when that is to be reported.
    mutating func notePacket() -> Bool {
        packetCount += 1
        return isDue(packetCount >= ProgramSearch.packetLimit)
    }

    private mutating func isDue(_ isLate: Bool) -> Bool {
        guard isLate, !isReported else { return false }
        isReported = true
        return true
    }

    /// Takes the entry of service `number` in the SDT.
    mutating func note(service: RawSpan, number: UInt16) {
        if !isReported { names[number] = ServiceTable.name(of: service) }
    }

    /// What the stream has in place of program `number`, in words.
    func description(of directory: ProgramDirectory, without number: UInt16) -> String {
        let numbers = Set(directory.programs.map(\.entry.programNumber)).sorted()
        if numbers.isEmpty { return directory.isComplete ? "its PAT lists no program" : "it has no PAT" }
        let shown = numbers.prefix(ProgramSearch.listedLimit).map { number in
            names[number, default: ""].isEmpty ? "\(number)" : "\(number) (\(names[number, default: ""]))"
        }
        let rest = numbers.count > shown.count ? " and \(numbers.count - shown.count) more" : ""
        return (numbers.contains(number) ? "its PMT is missing; " : "") + "its programs are "
            + shown.joined(separator: ", ") + rest
    }
}
