package import FreshetCore
package import FreshetWire

extension StreamHealth {
    /// Writes the members `health` and `programs`.
    package func write(into writer: inout JSONWriter) {
        writer.object("health") { writer in
            for indicator in HealthIndicator.allCases {
                writer.member(named: "\(indicator)", counts[indicator])
            }
        }
        writer.array("programs") { writer in
            for program in programs {
                writer.object { writer in
                    writer.member("number", program.number)
                    writer.array("tracks") { writer in
                        for track in program.tracks { writer.object(track.write) }
                    }
                }
            }
        }
    }
}

extension ProgramSummary.Track {
    fileprivate func write(into writer: inout JSONWriter) {
        writer.member("pid", pid)
        if let codec { writer.member("codec", codec) }
        guard let size else { return }
        writer.member("width", size.width)
        writer.member("height", size.height)
    }
}

extension ProgramSummary {
    /// For people, such as "program 1: h264 1280x720, aac".
    package var text: String {
        let names = tracks.map { ($0.codec ?? "data") + ($0.size.map { " \($0.width)x\($0.height)" } ?? "") }
        return "program \(number): \(names.isEmpty ? "no PMT" : names.joined(separator: ", "))"
    }
}

extension HealthCounts {
    /// For people, such as "3 continuity, 1 CRC": the counts of the `wanted` indicators; `nil` if all are 0.
    package func text(of wanted: (HealthIndicator) -> Bool) -> String? {
        let raised = HealthIndicator.allCases.filter { wanted($0) && self[$0] > 0 }
        return raised.isEmpty ? nil : raised.map { "\(self[$0]) \($0.title)" }.joined(separator: ", ")
    }
}

extension HealthIndicator {
    fileprivate var title: String {
        switch self {
        case .syncLoss: "sync loss"
        case .syncByte: "sync byte"
        case .pat: "PAT"
        case .continuity: "continuity"
        case .pmt: "PMT"
        case .pid: "PID"
        case .transport: "transport"
        case .crc: "CRC"
        case .pcrRepetition: "PCR repetition"
        case .pcrDiscontinuity: "PCR discontinuity"
        case .pcrAccuracy: "PCR accuracy"
        case .pts: "PTS"
        }
    }
}
