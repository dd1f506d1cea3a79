internal import FreshetCore

/// Draws a checked pipeline as text: first as one line that `freshet run` takes, then one stage a line with
/// what flows between them, branches beside a rule.
public enum PipelineDiagram {
    /// The drawing of `pipeline`.
    public static func draw(_ pipeline: Pipeline) -> String { draw(pipeline, masksSecrets: false) }

    /// The drawing of `pipeline`. If it `masksSecrets`, the parameters that are declared secret have `***`.
    package static func draw(_ pipeline: Pipeline, masksSecrets: Bool) -> String {
        var lines = [text(pipeline.stages, masksSecrets: masksSecrets), ""]
        draw(pipeline.stages, indent: "", masksSecrets: masksSecrets, into: &lines)
        return lines.joined(separator: "\n")
    }

    /// `stages` as the line that `freshet run` takes.
    package static func text(_ stages: [PlannedStage], masksSecrets: Bool = false) -> String {
        stages.map { stage in
            let branches = stage.branches.map { "[ \(text($0, masksSecrets: masksSecrets)) ]" }
            return (words(of: stage, masksSecrets: masksSecrets) + branches).joined(separator: " ")
        }.joined(separator: " ! ")
    }

    private static func draw(
        _ stages: [PlannedStage], indent: String, masksSecrets: Bool, into lines: inout [String]
    ) {
        for (index, stage) in stages.enumerated() {
            lines.append(indent + words(of: stage, masksSecrets: masksSecrets).joined(separator: "  "))
            for (number, branch) in stage.branches.enumerated() {
                let isLast = number == stage.branches.count - 1
                lines.append("\(indent)  \(isLast ? "└" : "├")─ \(stage.input)")
                draw(
                    branch, indent: indent + (isLast ? "     " : "  │  "), masksSecrets: masksSecrets,
                    into: &lines)
            }
            if index < stages.count - 1 { lines.append("\(indent)  │ \(stage.output)") }
        }
    }

    /// The name of `stage` and its arguments.
    private static func words(of stage: PlannedStage, masksSecrets: Bool) -> [String] {
        [stage.name]
            + stage.argumentTexts.map { argument in
                let isMasked =
                    masksSecrets
                    && stage.kind.descriptor.parameter(argument.name)?.traits.contains(.secret) == true
                return "\(argument.name)=\(isMasked ? "***" : quoted(argument.text))"
            }
    }

    /// `text` so that ``PipelineText`` and ``PipelineParameters`` read it as it is.
    package static func quoted(_ text: String) -> String {
        let written = text.map { (character: Character) -> String in
            switch character {
            case "\\", "'", "\"": "\\\(character)"
            case "$": "$$"
            default: String(character)
            }
        }.joined()
        return text.contains(where: \.isWhitespace) || text.isEmpty ? "'\(written)'" : written
    }
}
