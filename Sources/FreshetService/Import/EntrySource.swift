import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The source that an entry of a list names: a network stream that it receives or asks for, or a file in the list's
/// folder.
struct EntrySource {
    /// The value of the setting `source`.
    let text: String
    /// Sources of one kind can use the same settings.
    let kind: String
    /// The URL's parts; `nil` for a file.
    private let url: URLParts?

    /// Checks `entry`, whose files must be within `limits`. An error may quote its URL.
    init(_ entry: ChannelList.Entry, limits: FileLimits) throws(StageError) {
        let location = URLParts.lowercasingScheme(entry.location)
        if location.utf8.contains(where: { $0 < 0x20 }) { throw .usage("it has a control character") }
        let suffix = entry.program == nil ? "" : " program"
        guard let scheme = URLParts.scheme(of: location) else {
            guard location.hasPrefix("/"), limits.contains(location), MediaInput.isFile(location) else {
                throw .usage("it is neither a URL nor a file in the list's folder")
            }
            (text, kind, url) = (location, "file" + suffix, nil)
            return
        }
        guard ChannelList.remoteSchemes.contains(scheme) else {
            throw .usage("a list cannot have \(scheme.prefix(16)):// URLs")
        }
        if URLParts.isListener(location) {
            throw .usage("a list cannot make the service listen for a publisher")
        }
        url = try? URLParts(location)
        if URLParts.Schemes.datagram.contains(location) {
            let stream = try AssumedAddress.check { () throws(StageError) in try StreamURL(location) }
            if location.contains(",") { throw .usage("an entry has one URL, without commas") }
            (text, kind) = (
                location, "\(scheme) \(stream.address.isMulticast) \(stream.signer != nil)" + suffix
            )
            return
        }
        if url?.host == "" { throw .usage("its URL has no host") }
        try FFmpegURLOptions.check(location, hasGenericParser: FFmpegVersion.hasGenericURLParser)
        // Only HTTP and RTSP have headers.
        let hasHeaders = scheme.hasPrefix("http") || scheme.hasPrefix("rtsp")
        let escaped = location.utf8.contains(0x20) ? location.replacing(" ", with: "%20") : location
        (text, kind) = (hasHeaders ? escaped + entry.headerSuffix : location, scheme + suffix)
    }

    /// A title for an entry that has none. It shows no part of a URL that may be a credential.
    var title: String {
        if URLParts.Schemes.datagram.contains(text), let url {
            return url.host + ((try? url.port(from: 0)).map { ":\($0)" } ?? "")
        }
        let shown = Redaction.location(text)
        guard let start = shown.firstRange(of: "://") else { return shown }
        return shown[start.upperBound...] + " " + EntryNames.digest(of: String(url?.path ?? ""))
    }

    /// True when `link`, the URL of a logo or a guide, seems to have a credential: in a place for one, or from this
    /// source. Providers put the user and the password into the last two folders of its path.
    ///
    /// - Parameter isStrict: Any long word of this source counts too. A logo often shares the channel's ID with it.
    func isExposed(by link: String, isStrict: Bool) -> Bool {
        let mayHaveOption = link.utf8.contains { $0 == UInt8(ascii: "=") || $0 == UInt8(ascii: "@") }
        if mayHaveOption, SafeText.hasSecret(link) { return true }
        guard let url, let other = try? URLParts(link) else { return false }
        let shared = Set(EntrySource.words(of: other))
        let folders = url.path.split(separator: "/").dropLast().suffix(2)
        if folders.count == 2, folders.allSatisfy(shared.contains) { return true }
        return isStrict && EntrySource.words(of: url).contains { $0.utf8.count >= 10 && shared.contains($0) }
    }

    private static func words(of url: URLParts) -> [Substring] {
        [url.user ?? "", url.path, url.query].flatMap { $0.split { "/&=:;.".contains($0) } }
    }
}
