import FreshetCore
import FreshetEngine
import FreshetNet

/// Reduces a channel's sources and destinations to what a reader without the API's token may see: the scheme and host of
/// a URL, and the name of a file. Cameras, providers and CDNs keep credentials in every other part of a URL.
struct Redaction: Sendable {
    /// A shorter part of a URL is no credential, and would match ordinary words.
    private static let shortestPart = 4

    /// Texts to replace, the longest first.
    private var replacements: [(text: String, shown: String)] = []
    /// The parts of the URLs and header values, which a server's message may quote; the longest first.
    private var parts: [String] = []

    /// For the sources and destinations of `stages` and their branches, and for further `locations`.
    init(_ stages: [PlannedStage], locations: Set<String> = []) {
        var locations = locations
        for stage in stages.flattened {
            let headerWords = stage.arguments.texts(declared: .headers).flatMap { header in
                header.drop { $0 != ":" }.split { ":;,= ".contains($0) }.map(String.init)
            }
            let secrets = headerWords + stage.arguments.texts(declared: .secret)
            parts += secrets.filter { $0.count >= Redaction.shortestPart }
            locations.formUnion(stage.sources + (StageOutput(stage)?.targets ?? []))
            let urls = stage.argumentTexts.map(\.text).filter { URLParts.scheme(of: $0) != nil }
            locations.formUnion(stage.has(.opensMedia) ? urls : urls.flatMap(StreamURL.split))
        }
        for location in locations where Redaction.location(location) != location {
            replacements.append((location, Redaction.location(location)))
            // The options of RTP and UDP are no credentials, nor are the names of other options.
            guard let scheme = URLParts.scheme(of: location), !URLParts.Schemes.datagram.contains(location)
            else { continue }
            let host = Redaction.location(location).dropFirst(scheme.count + 3)
            let pieces = location.dropFirst(scheme.count + 3).split { ":@/?&#;,| ".contains($0) }
            let words = pieces.flatMap {
                $0.last == "=" || !$0.contains("=") ? [$0] : $0.split(separator: "=").dropFirst()
            }
            parts += words.filter { $0.count >= Redaction.shortestPart && !host.contains($0) }.map(
                String.init)
        }
        replacements.sort { $0.text.count > $1.text.count }
        parts.sort { $0.count > $1.count }
    }

    /// What may be shown of the URL or path `text`.
    static func location(_ text: String) -> String {
        guard let start = text.firstRange(of: "://") else {
            return text.split(separator: "/").last.map(String.init) ?? text
        }
        // FFmpeg has prefixes such as async:.
        let scheme = String(
            text[..<start.lowerBound].reversed().prefix { $0.isLetter || $0.isNumber }.reversed())
        let authority = text[start.upperBound...].prefix { !"/?#".contains($0) }
        // A later @ may end a password that has one of those characters, so the host is not known.
        if text[authority.endIndex...].contains("@") { return "\(scheme)://***" }
        let rest = authority.split(separator: "@", omittingEmptySubsequences: false).last ?? ""
        let host =
            rest.first == "["
            ? rest.prefix { $0 != "]" } + "]"
            : rest.prefix { $0.isLetter || $0.isNumber || "-._*".contains($0) }
        return "\(scheme)://\(host)"
    }

    /// What may be shown of a line of the log. That may also have the addresses of clients, and paths of any file.
    func logLine(_ text: String) -> String {
        let words = message(text).split(separator: " ", omittingEmptySubsequences: false).map { word in
            let marks = "'\"(),:;"
            var core = word.drop { "'\"(".contains($0) }
            while let last = core.last, marks.contains(last) { core.removeLast() }
            let host = core.first == "[" ? core.dropFirst().prefix { $0 != "]" } : core.prefix { $0 != ":" }
            // A number alone is no address here.
            let isAddress = [core, host].contains {
                $0.count { $0 == "." || $0 == ":" } >= 2 && SocketAddress(String($0), port: 0) != nil
            }
            if isAddress { return String(word).replacing(core, with: "***") }
            let isPath =
                core.first == "/" || core.contains("/") && core.contains(".") && !core.contains("://")
            return isPath
                ? String(word).replacing(core, with: Redaction.location(String(core))) : String(word)
        }
        return words.joined(separator: " ")
    }

    /// What may be shown of `text`, a message that may quote the sources and destinations, or other URLs.
    func message(_ text: String) -> String {
        var text = text
        for (location, shown) in replacements {
            // The message may be masked already.
            text = text.replacing(location, with: shown).replacing(SafeText.line(location), with: shown)
        }
        let words = text.split(separator: " ", omittingEmptySubsequences: false).map { word -> String in
            guard word.contains("://") else {
                return parts.reduce(String(word)) { $0.replacing($1, with: "***") }
            }
            let marks = "'\"(),:;"
            let end = String(word.reversed().prefix(while: marks.contains).reversed())
            return word.prefix(while: marks.contains) + Redaction.location(String(word.dropLast(end.count)))
                + end
        }
        return SafeText.line(words.joined(separator: " "))
    }
}
