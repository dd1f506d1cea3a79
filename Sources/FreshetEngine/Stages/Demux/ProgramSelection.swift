internal import FreshetCore
internal import FreshetMedia
internal import FreshetStages

/// A ``ProgramFilter`` for the transport streams that `demux` reads.
final class ProgramSelection: TransportStreamFilter {
    private let specifier: String
    private var program: ProgramFilter
    private var hasReportedDamage = false

    private init(_ specifier: String, number: UInt16) {
        self.specifier = specifier
        program = ProgramFilter(number: number)
    }

    /// What makes the filter for `streams`; `nil` unless that is one program.
    static func maker(for streams: String) -> (@Sendable () -> any TransportStreamFilter)? {
        guard let number = ProgramFilter.number(in: streams) else { return nil }
        return { ProgramSelection(streams, number: number) }
    }

    func filter(_ bytes: RawSpan, _ emit: (RawSpan) -> Void) {
        var offset = 0
        _ = program.filter(bytes, from: &offset) {
            emit($0)
            return true
        }
    }

    func takeNotice() -> String? {
        guard program.strayByteCount > 0, !hasReportedDamage else { return program.takeNotice() }
        hasReportedDamage = true
        return "the input has bytes that are no packets; they are left out"
    }

    func checkEnd(of name: String) throws(StageError) {
        guard let alternatives = program.alternatives else { return }
        throw .failure("\(name) has no stream '\(specifier)'; \(alternatives)")
    }
}
