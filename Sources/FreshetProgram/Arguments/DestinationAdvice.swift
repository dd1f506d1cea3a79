import FreshetCore
import FreshetNet

/// For a destination that a command has refused: the command line of another command that takes it.
enum DestinationAdvice {
    /// `error` with that command line as its remedy, if it is about a destination in `arguments`.
    static func adding(to error: PipelineError, _ arguments: Arguments) -> PipelineError {
        let sources = arguments.texts("input") + arguments.texts("source")
        // Only send reads several inputs, or one whose format must be named.
        let namesFormat = arguments.text("input") != nil && arguments.text("format") != nil
        guard error.kind == .usage, sources.count == 1, !namesFormat else { return error }
        func words(_ text: String) -> String { " " + text.lowercased().replacing("'", with: " ") + " " }
        for destination in ["to", "out", "output"].flatMap(arguments.texts) {
            guard words(error.message).contains(words(destination)),
                let (commands, option) = commands(for: destination), !commands.contains(arguments.syntax.name)
            else { continue }
            let line = ["freshet", commands[0], sources[0]] + option + [destination]
            let reason = error.message.split(separator: "; ").first ?? ""
            let others = arguments.given.filter {
                !["input", "source", "dry-run"].contains($0.name) && $0.text != destination
            }
            let lead = lead(to: commands[0], otherOptions: others.map(\.name))
            return .usage("\(reason); \(lead): " + line.map(ShellWord.quotedIfNeeded).joined(separator: " "))
        }
        return error
    }

    /// The words before the command line of `command`. They say what becomes of the user's other options.
    private static func lead(to command: String, otherOptions: [String]) -> String {
        let syntax = Command.all.first { $0.name == command }?.syntax()
        let unknown = Set(otherOptions).filter { syntax?[$0] == nil }.sorted().map { "--" + $0 }
        if !unknown.isEmpty { return "\(command) takes it, but not \(unknown.joined(separator: " or "))" }
        return otherOptions.isEmpty ? "use" : "add your other options to"
    }

    /// The commands that take `destination`, and the words that the first of them needs before it.
    private static func commands(for destination: String) -> (names: [String], option: [String])? {
        if URLParts.Schemes.datagram.contains(destination) || URLParts.isPushed(destination) {
            return (["relay", "send", "watch"], ["--to"])
        }
        let hasPath = (try? URLParts(destination))?.path.isEmpty == false
        switch URLParts.scheme(of: destination) {
        case "freshet": return (["relay", "send"], ["--to"])
        case "http" where hasPath, "https" where hasPath: return nil
        case nil where destination.lowercased().hasSuffix(".m3u8"): return nil
        case "http": return (["watch"], ["--out"])
        case "https": return (["watch"], ["--tls-certificate", "FILE", "--tls-key", "FILE", "--out"])
        case nil where destination == "-": return (["watch"], ["--out"])
        case nil where destination.contains(".") && !URLParts.isBareAddress(destination):
            return SocketAddress(destination, port: 0) == nil ? (["record", "watch"], []) : nil
        default: return nil
        }
    }
}
