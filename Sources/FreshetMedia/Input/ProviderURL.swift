/// A URL of an M3U list, without what IPTV providers add to it for other players.
struct ProviderURL {
    /// The options that name a provider's servers for fast channel change and FEC.
    private static let serverOptions: Set<Substring> = ["fcc", "fcc-type", "fec"]
    private static let mediaExtensions = [
        ".m3u8", ".m3u", ".mpd", ".ts", ".flv", ".mp4", ".mkv", ".mp3", ".aac", ".smil",
    ]
    private static let qualityLabels: Set = ["sd", "hd", "fhd", "uhd", "4k", "8k", "720p", "1080p"]

    /// The URL to open.
    private(set) var text: String
    /// What was left out that has an effect in other players.
    private(set) var notices: [String] = []

    init(_ written: String) {
        text = written
        guard let separator = written.firstRange(of: "://") else { return }
        let scheme = written[..<separator.lowerBound].lowercased()
        guard ["rtp", "udp", "igmp"].contains(scheme) else {
            if scheme != "file", let dollar = ProviderURL.labelStart(in: written) {
                text = String(written[..<dollar])
            }
            return
        }
        let rest = TextFile.trimmed(written[separator.lowerBound...].prefix { $0 != "$" })
        let address = rest.prefix { $0 != "?" }
        var options: [Substring] = []
        for option in rest[address.endIndex...].split(whereSeparator: "?&".contains) {
            let name = option.prefix { $0 != "=" }
            if ProviderURL.serverOptions.contains(name) {
                notices.append("\(name)= is not used; groups that have it are joined like any other")
            } else {
                options.append(option)
            }
        }
        text = (scheme == "igmp" ? "udp" : scheme) + address
        if !options.isEmpty { text += "?" + options.joined(separator: "&") }
    }

    /// `line` without a `$label` behind its headers. Their values often have spaces, so a space shows no label here.
    static func droppingFinalLabel(of line: String) -> String {
        guard line.contains("|"), let dollar = labelStart(in: line) else { return line }
        let label = line[dollar...].dropFirst().lowercased()
        return qualityLabels.contains(label) || !label.allSatisfy(\.isASCII) ? String(line[..<dollar]) : line
    }

    /// Where `$label` begins. A dollar sign may also belong to a path or a token, so the label must be recognisable.
    private static func labelStart(in url: String) -> String.Index? {
        guard let dollar = url.lastIndex(of: "$") else { return nil }
        let label = url[dollar...].dropFirst().lowercased()
        if label.contains(where: "/?&=@".contains) || mediaExtensions.contains(where: label.hasSuffix) {
            return nil
        }
        let isLabel =
            qualityLabels.contains(label) || label.contains { !$0.isASCII || $0 == " " }
            || mediaExtensions.contains(where: url[..<dollar].lowercased().hasSuffix)
        return isLabel ? dollar : nil
    }
}
