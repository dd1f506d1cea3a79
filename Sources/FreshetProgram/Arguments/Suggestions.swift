import FreshetCore
import FreshetEngine
import FreshetNet
import Glibc

/// Errors for slips on the command line, each with what was probably meant.
struct Suggestions {
    /// What other tools call an option, and its possible names here. The first that the command has is suggested.
    private static let synonyms: [(theirs: [String], ours: [String])] = [
        (["o", "out", "output", "to", "dest", "destination", "url"], ["out", "to", "output"]),
        (["i", "in", "input", "source", "src", "from"], ["input", "source"]),
        (["ss", "seek", "offset", "start-time"], ["start"]),
        (["t", "time", "length", "run-time", "stop-time"], ["duration", "for"]), (["f"], ["format"]),
        (["q", "silent"], ["quiet"]),
        (["v", "debug"], ["verbose"]), (["n", "no-clobber"], ["no-overwrite"]), (["re"], ["pace"]),
        (["l", "stream_loop", "repeat"], ["loop"]), (["map"], ["streams"]), (["segment_time"], ["segment"]),
        (["buffer", "delay", "jitter", "network-caching"], ["latency"]),
        (["reconnect", "stay", "retry"], ["stay", "reconnect"]),
        (["b:v", "vb", "bitrate", "rate"], ["video-rate"]), (["b:a", "ab"], ["audio-rate"]),
        (["k"], ["insecure"]), (["y", "force"], ["overwrite"]), (["segment_atclocktime"], ["segment-align"]),
        (["iface", "miface", "localaddr"], ["interface"]),
        (["nack", "arq", "retransmit"], ["repair", "history"]),
        (["p", "port"], ["listen"]), (["cacert"], ["ca-file"]),
    ]
    private static let commandSynonyms = [
        "play": "watch", "view": "watch", "receive": "watch", "recv": "watch", "save": "record",
        "dump": "record",
        "stream": "send", "publish": "send", "forward": "relay", "man": "manual", "-v": "--version",
        "-V": "--version", "-version": "--version",
    ]

    private let syntax: CommandSyntax

    /// Suggestions for a command with this syntax.
    init(_ syntax: CommandSyntax) { self.syntax = syntax }

    /// The error for a command that does not exist.
    static func unknownCommand(_ word: String) -> PipelineError {
        let names = Command.all.map(\.name)
        let meant =
            URLParts.scheme(of: word) != nil
            ? "'freshet watch URL'" : commandSynonyms[word] ?? nearest(to: word, among: names)
        let hint = meant.map { "did you mean \($0)?" } ?? "there are \(names.joined(separator: ", "))"
        return .usage("there is no command '\(word)'; \(hint)")
    }

    /// The one name that begins with `word`, or else the one that is spelt most like it.
    static func nearest(to word: String, among names: [String]) -> String? {
        let longer = names.filter { word.count > 1 && $0.hasPrefix(word) }
        return longer.count == 1 ? longer[0] : Spelling.nearest(to: word, among: names)
    }

    /// What to add to the error for a value that is none of an option's choices.
    static func hint(forValue text: String, of option: Option) -> String {
        nearest(to: text, among: option.suggestions).map { "; did you mean \($0)?" } ?? ""
    }

    /// The error for an option that the command does not have.
    func unknownOption(_ name: String, written: String) -> PipelineError {
        .usage("\(syntax.name) has no option \(written); \(hint(forOption: name))")
    }

    private func hint(forOption name: String) -> String {
        if let meant = synonym(of: name) { return hint(meaning: meant) }
        let takesURL = syntax.sections.contains { $0.heading == HelpSection.streamURLs.heading }
        if takesURL, let option = StreamURLOptions.own.first(where: { $0.key == name }) {
            return "add ?\(name)=\(option.value) to the URL"
        }
        let others = Command.all.filter { $0.syntax().options.contains { $0.name == name } }.map(\.name)
        if !others.isEmpty { return "it is an option of \(others.joined(separator: ", "))" }
        let names = (syntax.options + syntax.operands).map(\.name) + ["help"]
        return Suggestions.nearest(to: name, among: names).map(hint(meaning:))
            ?? "see 'freshet \(syntax.name) --help'"
    }

    private func synonym(of name: String) -> String? {
        if syntax[name] != nil || name == "help" { return name }
        return Suggestions.synonyms.first { $0.theirs.contains(name) }?.ours.first { syntax[$0] != nil }
    }

    private func hint(meaning name: String) -> String {
        // Alone, a rate applies only to tracks that the container cannot carry.
        if ["video-rate", "audio-rate"].contains(name), syntax["transcode"] != nil {
            return "did you mean --transcode all --\(name)?"
        }
        guard syntax.operands.contains(where: { $0.name == name }) else { return "did you mean --\(name)?" }
        return "\(name.uppercased()) is given without an option: \(syntax.usages[0])"
    }

    /// The error for a word such as `-o` or `-loop`; `nil` when it is rather a file whose name begins with a dash.
    func error(forSingleDash word: String) -> PipelineError? {
        guard word.first == "-", word.count > 1, access(word, F_OK) != 0 else { return nil }
        let name = String(word.dropFirst().prefix { $0 != "=" })
        guard name.count == 1 && name.first?.isLetter == true || synonym(of: name) != nil else { return nil }
        return unknownOption(name, written: "-" + name)
    }

    /// The error for an operand too many.
    func extraOperand(_ word: String) -> PipelineError {
        var hint = "usage: \(syntax.usages[0])"
        if word.first == "-", word.count > 1 {
            hint = self.hint(forOption: String(word.dropFirst()))
        } else if syntax["player"] != nil, ["mpv", "vlc", "ffplay"].contains(word) {
            hint = "did you mean --player \(word)?"
        } else if syntax["out"] != nil, !syntax.takesAssignments {
            hint = "did you mean --out \(word)?"
        } else if syntax["to"] != nil, Suggestions.isDestination(word) {
            hint = "did you mean --to \(word)?"
        }
        return .usage("\(syntax.name) does not know what to do with '\(word)'; \(hint)")
    }

    private static func isDestination(_ word: String) -> Bool {
        ["rtp", "rist", "udp", "freshet"].contains(URLParts.scheme(of: word)) || URLParts.isBareAddress(word)
    }

    /// Throws for operands that would be opened as files or inputs but were surely meant otherwise: a destination
    /// without `--to`, an address without its scheme.
    func checkSources(_ arguments: Arguments) throws(PipelineError) {
        guard let name = syntax.operands.first?.name else { return }
        let words = arguments.texts(name)
        if words.count > 1, arguments.text("to") == nil, arguments.text("name") == nil,
            let last = words.last, Suggestions.isDestination(last)
        {
            let url = URLParts.scheme(of: last) == nil ? "rtp://" + last : last
            throw .usage("\(syntax.name) needs --to URL or --name NAME; did you mean --to \(url)?")
        }
        // The inputs may all be streams that follow the options.
        let strays = arguments.operandsAfterDestination.filter {
            Suggestions.isDestination($0) || URLParts.isPushed($0)
        }
        if let stray = strays.first,
            strays.count < words.count || strays.count > 1 && Suggestions.isDestination(stray)
        {
            throw .usage(
                "'\(stray)' would be an input; give each destination its own --to, and inputs before --to")
        }
        // A capture device, such as x11grab's :0, is named by its format.
        guard name != "input" || arguments.text("format") == nil else { return }
        for word in words where URLParts.isBareAddress(word) && access(word, F_OK) != 0 {
            throw .usage(
                "'\(word)' is no file, and as a URL it has no scheme; begin it with rtp:// or udp://")
        }
    }
}
