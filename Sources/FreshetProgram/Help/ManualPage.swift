/// The man page freshet(1), in the macros of man(7), made from the commands' own descriptions.
enum ManualPage {
    /// The whole page. It has no date, so that a build is reproducible.
    static var text: String {
        var lines = [
            ".TH FRESHET 1 \"\" \"freshet \(CommandLineTool.version)\" \"User Commands\"", ".nh", ".ad l",
            ".SH NAME",
            "freshet \\- send, play, record and relay live streams", ".SH SYNOPSIS", ".B freshet",
            ".I COMMAND", "[\\fIarguments\\fR]", ".SH DESCRIPTION", escaped(CommandLineTool.description),
        ]
        let syntaxes = Command.all.map { $0.syntax() }
        lines += body(HelpSection(rows: syntaxes.map { ($0.name, $0.summary) }))
        // What several commands have in common stands once.
        let general = RunOptions.all
        let shared = [HelpSection.streamURLs, .treeURLs]
        var generalUsers: [String] = []
        for var syntax in syntaxes {
            if syntax.hasGeneralOptions {
                syntax.options.removeLast(general.count)
                generalUsers.append(syntax.name)
            }
            syntax.sections.removeAll { section in shared.contains { $0.heading == section.heading } }
            lines += [".SH \"FRESHET \(syntax.name.uppercased())\"", escaped(syntax.summary + ".")]
            lines += literal(syntax.usages) + syntax.helpSections.flatMap(subsection)
        }
        lines += [".SH \"GENERAL OPTIONS\"", "For \(generalUsers.joined(separator: ", "))."]
        lines += CommandSyntax(name: "", summary: "", options: general).helpSections.flatMap(body)
        lines += [".SH URLS"] + shared.flatMap(subsection)
        lines += [".SH ENVIRONMENT"] + body(HelpSection(rows: CommandLineTool.environment))
        lines += [".SH \"EXIT STATUS\"", HelpSection.exitStatus]
        lines += [".SH \"SEE ALSO\"", ".BR ffmpeg (1),", ".BR ffplay (1),", ".BR vlc (1)"]
        return lines.joined(separator: "\n")
    }

    private static func subsection(_ section: HelpSection) -> [String] {
        (section.heading.isEmpty ? [] : [".SS \"\(escaped(section.heading))\""]) + body(section)
    }

    private static func body(_ section: HelpSection) -> [String] {
        var lines = section.rows.flatMap { [".TP", "\\fB\(escaped($0.term))\\fR", escaped($0.text)] }
        for paragraph in section.paragraphs { lines += [".PP", escaped(paragraph)] }
        lines += literal(section.commands)
        // A heading starts a paragraph by itself.
        return !section.heading.isEmpty && lines.first == ".PP" ? Array(lines.dropFirst()) : lines
    }

    /// Command lines, each with its continuation indented.
    private static func literal(_ commands: [String]) -> [String] {
        commands.flatMap { [".PP", ".in +4n", ".ti -4n", "\\fB\(escaped($0))\\fR", ".in"] }
    }

    /// `text` as one line of roff text. Dashes and quotes stay ASCII, so that they can be copied into a shell.
    private static func escaped(_ text: String) -> String {
        var line = text.first == "." ? "\\&" : ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": line += "\\e"
            case "-": line += "\\-"
            case "'": line += "\\(aq"
            case "\"": line += "\\(dq"
            case "`": line += "\\(ga"
            case "~": line += "\\(ti"
            case "…": line += "\\&..."
            case _ where scalar.isASCII: line.unicodeScalars.append(scalar)
            default:
                let digits = String(scalar.value, radix: 16, uppercase: true)
                line += "\\[u\(String(repeating: "0", count: max(0, 4 - digits.count)))\(digits)]"
            }
        }
        return line
    }
}
