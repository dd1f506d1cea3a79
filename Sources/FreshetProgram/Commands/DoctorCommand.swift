import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetTools

/// `freshet doctor URL`: why a stream does not arrive, and what to do.
enum DoctorCommand {
    /// The command.
    static var command: Command { Command("doctor", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "doctor", summary: "Find why a stream does not arrive",
            operands: [
                Option(required: "url", "a stream URL or a join URL, as a receiver on this host would use it")
                    .with(\.takesFile, false)
            ],
            options: [
                Option(
                    "for", .seconds, default: "2s",
                    "how long to listen, 500ms to 1h; 130s finds an IGMP querier"),
                Option("token-file", .text, value: "FILE", "read a relay tree's access token from this file")
                    .with(\.allowsEmpty, false),
            ],
            sections: [
                HelpSection(
                    heading: "Findings",
                    rows: [
                        ("ok", "a check that passed"), ("warning", "may cost packets, or may be the cause"),
                        ("problem", "keeps the stream from arriving; the exit status is 1"),
                    ])
            ],
            examples: [
                "freshet doctor rtp://239.77.1.1:5004",
                "freshet doctor 'freshet://192.0.2.7:7400/show?pin=…'",
            ])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        let text = try given.required("url")
        let duration = given.duration("for") ?? .seconds(2)
        guard duration >= .milliseconds(500), duration <= .seconds(3_600) else {
            throw .usage("doctor: --for must be from 500ms to 1h")
        }
        var tree: ControlURL?
        if text.lowercased().hasPrefix("freshet:") {
            do { tree = try ControlURL(text) } catch { throw PipelineError(error) }
            let token = try given.token("token", beside: tree?.token)
            tree?.token = token
        } else if given.text("token-file") != nil {
            throw .usage("doctor: --token-file needs a freshet:// URL")
        }
        var findings: [Finding] = []
        do throws(StageError) {
            let urls = tree == nil ? try Doctor.urls(text) : []
            let doctor = try Doctor()
            if let tree { findings = show(try doctor.examine(tree, for: duration)) }
            for url in urls { findings += show(try doctor.examine(url, for: duration)) }
        } catch { throw PipelineError(error.kind == .usage ? .usage : .failure, error.message) }
        if findings.allSatisfy({ $0.severity == .ok }) { Terminal.print("nothing is wrong") }
        let hasProblem = findings.contains { $0.severity == .problem }
        return hasProblem ? CommandLineTool.Status.failure : CommandLineTool.Status.done
    }

    private static func show(_ findings: [Finding]) -> [Finding] {
        for finding in findings {
            print(finding.severity.rawValue, finding.text)
            if let remedy = finding.remedy { print("  remedy", remedy) }
        }
        return findings
    }

    private static func print(_ label: String, _ text: String) {
        Terminal.print(label + ":" + String(repeating: " ", count: 9 - label.count) + SafeText.line(text))
    }
}
