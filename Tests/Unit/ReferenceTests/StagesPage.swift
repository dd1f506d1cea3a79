import FreshetCore
import FreshetEngine

@testable import FreshetProgram

/// Every stage with its ports and parameters.
enum StagesPage {
    static func make() -> MarkdownPage {
        var page = MarkdownPage(
            "Stages",
            """
            This page lists every pipeline stage and its parameters, as `freshet stages` does.
            [Pipelines](pipelines.md) explains the port types, and how to join stages.
            """)
        let stages = StageRegistry().kinds.map(\.descriptor)
        page.add(
            table: ["Stage", "Purpose"],
            stages.map { ["[`\($0.name)`](#\($0.name))", $0.summary.asMarkdown] })
        for stage in stages {
            page.add("## " + stage.name)
            page.add((stage.summary.prefix(1).uppercased() + stage.summary.dropFirst()).asMarkdown + ".")
            page.add("The stage takes \(text(stage.takes)), and outputs \(text(stage.gives)).")
            let rows = stage.parameters.map { parameter in
                let text = ParameterText(parameter)
                return [parameter.name.asCode, Option(parameter).valueCell, text.defaultValue, text.meaning]
            }
            page.add(table: ["Parameter", "Value", "Default", "Meaning"], rows)
            page.add(code: [StagesCommand.example(of: stage)])
        }
        return page
    }

    private static func text(_ kinds: PortKinds) -> String {
        kinds.isEmpty ? "nothing" : kinds.description.replacing("|", with: "` or `").asCode
    }
}

extension Option {
    /// What its value looks like where a flag has one too.
    var valueCell: String {
        if case .integer(let range) = parameter.kind, range.upperBound < Int32.max {
            return "\(range.lowerBound) to \(range.upperBound)"
        }
        return (valueName ?? "true|false").asCode
    }
}
