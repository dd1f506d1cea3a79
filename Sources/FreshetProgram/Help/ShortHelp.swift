import FreshetCore

/// How much help is asked for.
enum HelpLength {
    /// `-h`: one screen.
    case short
    /// `--help`: everything.
    case full
}

/// The help of `-h`: a command's usage, its common options and an example, on one screen.
enum ShortHelp {
    /// A terminal of 24 lines also shows the prompt.
    private static let lineLimit = 23
    /// The options of the commands that have many, the most used first. Other commands show their first ones.
    private static let commonOptions = [
        "send": ["to", "loop", "start", "interface", "ttl", "name", "transcode", "video-rate", "fec"],
        "watch": ["play", "out", "latency", "interface", "stay", "timeout"],
        "record": ["duration", "segment", "latency", "interface", "stay", "timeout"],
        "relay": ["to", "name", "interface", "ttl", "stay", "latency", "children"],
        "coordinate": ["listen", "host", "token", "require-token", "http"],
    ]
    /// The explanations whose first clause does not stand alone.
    private static let texts = [
        "to": "where to send, such as rtp://GROUP:PORT (repeatable)",
        "out": "a file, a URL, or '-' for standard output (the default)",
        "source": "a URL such as rtp://GROUP:PORT or freshet://HOST:PORT/NAME, or a file",
    ]

    /// The page of the command with `syntax`, in `layout`.
    static func page(_ syntax: CommandSyntax, in layout: HelpText) -> String {
        func fits(_ page: String) -> Bool { page.count(where: \.isNewline) < lineLimit }
        func text(_ option: Option) -> String {
            (commonOptions[syntax.name] == nil ? nil : texts[option.name])
                ?? firstClause(of: option.parameter.help)
        }
        var page = layout.page(syntax)
        if fits(page) { return page }
        let options = commonOptions[syntax.name]?.compactMap { syntax[$0] } ?? syntax.options
        for count in (0...min(options.count, lineLimit)).reversed() where !fits(page) {
            let rows =
                syntax.operands.map { ($0.name.uppercased(), text($0)) }
                + options.prefix(count).map { ($0.term, text($0)) }
            page = layout.page(
                syntax.summary, usages: syntax.usages,
                [
                    HelpSection(rows: rows),
                    HelpSection(
                        heading: syntax.examples.isEmpty ? "" : "Example",
                        commands: Array(syntax.examples.prefix(1))),
                    HelpSection(paragraphs: [
                        "'freshet \(syntax.name) --help' has all options and their defaults."
                    ]),
                ])
        }
        return page
    }

    private static func firstClause(of help: String) -> String {
        let ends = ["; ", ". ", " (default"].compactMap { help.firstRange(of: $0)?.lowerBound }
        return String(help[..<(ends.min() ?? help.endIndex)])
    }
}
