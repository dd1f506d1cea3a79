import FreshetCore
import FreshetNet

/// A part of a help page, before it is laid out for a terminal or for man.
struct HelpSection {
    /// Its heading, without a colon; empty for none.
    var heading = ""
    /// Terms with their explanations.
    var rows: [(term: String, text: String)] = []
    /// Paragraphs, after the rows.
    var paragraphs: [String] = []
    /// Command lines, last.
    var commands: [String] = []

    /// The options of `rtp://`, `rist://` and `udp://` URLs.
    static var streamURLs: HelpSection {
        HelpSection(
            heading: "URL options for rtp://, rist:// and udp://",
            rows: StreamURLOptions.own.map { ("\($0.key)=\($0.value)", $0.help) },
            paragraphs: [
                "Quote a URL with options: 'rtp://239.77.1.1:5004?interface=eth0&ttl=4'. VLC's rtp://@GROUP:PORT "
                    + "works too, and so do these options of FFmpeg and librist: "
                    + StreamURLOptions.foreign.joined(separator: ", ") + "."
            ])
    }

    /// The options of `freshet://` URLs.
    static var treeURLs: HelpSection {
        HelpSection(
            heading: "URL options for freshet://",
            rows: ControlURL.options.map { ("\($0.key)=\($0.value)", $0.help) })
    }

    /// What the exit status means.
    static let exitStatus = "0 done, 1 could not go on, 2 wrong usage."
}

extension CommandSyntax {
    /// The whole help, after the summary and the usage.
    var helpSections: [HelpSection] {
        var parts = [HelpSection(rows: operands.map { ($0.name.uppercased(), $0.parameter.help) })]
        for (heading, options) in options.groups {
            parts.append(
                HelpSection(heading: heading, rows: options.map { ($0.term, $0.parameter.helpWithDefault) }))
        }
        parts += [values] + sections + [HelpSection(heading: "Examples", commands: examples)]
        return parts.filter { !$0.rows.isEmpty || !$0.paragraphs.isEmpty || !$0.commands.isEmpty }
    }

    /// How durations and rates are written, and what a bare number means for which option.
    private var values: HelpSection {
        func names(_ kinds: StageParameter.Kind...) -> String {
            options.filter {
                kinds.contains($0.parameter.kind) && !$0.parameter.traits.contains(.retentionLimit)
            }.map { "--" + $0.name }.joined(
                separator: ", ")
        }
        let units = [("milliseconds", names(.duration, .latency)), ("seconds", names(.seconds))]
            .filter { !$0.1.isEmpty }.map { "\($0) for \($1)" }
        var section = HelpSection(heading: "Values")
        if !units.isEmpty {
            section.rows.append(
                (
                    "DURATION",
                    "200ms, 1.5s, 30min, 1h30m, 7d or 1:30:00. A bare number is \(units.joined(separator: "; "))"
                ))
        }
        if !names(.bitRate).isEmpty {
            section.rows.append(("RATE", "bits per second: 800k, 2M, 2Mbps or 2Mbit/s"))
        }
        return section
    }
}

extension StageParameter {
    /// The help, with the default and whether it can be repeated.
    var helpWithDefault: String {
        guard let text = defaultText else { return help + " (required)" }
        let notes =
            (text.isEmpty || kind == .flag ? [] : ["default \(text)"]) + (isList ? ["repeatable"] : [])
        return notes.isEmpty ? help : "\(help) (\(notes.joined(separator: "; ")))"
    }
}
