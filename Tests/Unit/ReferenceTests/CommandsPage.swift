import FreshetCore

@testable import FreshetProgram

/// Every command with its options.
enum CommandsPage {
    private static let urlSections = [HelpSection.streamURLs, .treeURLs]

    static func make() -> MarkdownPage {
        var page = MarkdownPage(
            "Commands",
            """
            This page lists every command and option, as `freshet COMMAND --help` and `man freshet` do.
            [The command line](command-line.md) explains how to write durations, bit rates and URLs.
            """)
        let syntaxes = Command.all.map { $0.syntax() }
        page.add(
            table: ["Command", "Purpose"],
            syntaxes.map { ["[`\($0.name)`](#freshet-\($0.name))", $0.summary.asMarkdown] })
        for syntax in syntaxes { add(syntax, to: &page) }
        page.add("## General options")
        add(RunOptions.all, under: "Option", to: &page)
        page.add("## URL options")
        for section in urlSections { add(section, to: &page) }
        page.add("## Environment")
        add(HelpSection(rows: CommandLineTool.environment), to: &page)
        return page
    }

    private static func add(_ syntax: CommandSyntax, to page: inout MarkdownPage) {
        page.add("## freshet \(syntax.name)")
        page.add(syntax.summary.asMarkdown + ".")
        page.add(code: syntax.usages, language: "text")
        page.add(
            table: ["Argument", "Meaning"],
            syntax.operands.map { [$0.name.uppercased().asCode, $0.parameter.help.asMarkdown] })
        let own = Array(syntax.options.dropLast(syntax.hasGeneralOptions ? RunOptions.all.count : 0))
        for (heading, options) in own.groups { add(options, under: heading, to: &page) }
        if syntax.hasGeneralOptions { page.add("The [general options](#general-options) apply too.") }
        for section in syntax.sections where !urlSections.map(\.heading).contains(section.heading) {
            add(section, to: &page)
        }
        page.add(code: syntax.examples)
    }

    private static func add(_ options: [Option], under heading: String, to page: inout MarkdownPage) {
        let rows = options.map { option in
            let text = ParameterText(option.parameter)
            return [
                option.term.asCode, text.defaultValue == "`false`" ? "" : text.defaultValue, text.meaning,
            ]
        }
        page.add(table: [heading, "Default", "Meaning"], rows)
    }

    private static func add(_ section: HelpSection, to page: inout MarkdownPage) {
        if !section.heading.isEmpty { page.add("### " + section.heading.asMarkdown) }
        page.add(table: ["Name", "Meaning"], section.rows.map { [$0.term.asCode, $0.text.asMarkdown] })
        for paragraph in section.paragraphs { page.add(paragraph.asMarkdown) }
        page.add(code: section.commands)
    }
}
