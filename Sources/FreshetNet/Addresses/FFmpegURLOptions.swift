package import FreshetCore

/// Checks the options of SRT and RTMP URLs, since FFmpeg skips those that it does not know or cannot read.
///
/// No message shows a value or the URL's query: a misspelt name hides a secret from ``SafeText``.
package struct FFmpegURLOptions {
    /// What an option of an SRT URL takes.
    private enum Value {
        case number(ClosedRange<Int64>)
        case flag
        case choice([String])
        case text(byteCount: ClosedRange<Int>)
    }

    private static let int32 = Value.number(-1...Int64(Int32.max))
    private static let int64 = Value.number(-1...Int64.max)

    /// What libavformat/libsrt.c reads from a URL in every version. A number of -1 is the default.
    private static let srtOptions: [String: Value] = [
        "connect_timeout": int32, "enforced_encryption": .flag, "ffs": int32, "inputbw": int64,
        "iptos": .number(-1...255), "ipttl": .number(-1...255), "kmpreannounce": int32,
        "kmrefreshrate": int32,
        "latency": int64, "linger": int32, "listen_timeout": int64, "lossmaxttl": int32, "maxbw": int64,
        "messageapi": .flag, "minversion": int32, "mode": .choice(["caller", "listener", "rendezvous"]),
        "mss": int32, "nakreport": .flag, "oheadbw": .number(-1...100),
        "passphrase": .text(byteCount: 10...80),
        "payload_size": .number(-1...1456), "pbkeylen": .choice(["16", "24", "32", "0", "-1"]),
        "peerlatency": int64, "pkt_size": .number(-1...1456), "rcvbuf": int32, "rcvlatency": int64,
        "smoother": .choice(["live", "file"]), "sndbuf": int32, "snddropdelay": .number(-2...Int64.max),
        "streamid": .text(byteCount: 0...512), "timeout": int64, "tlpktdrop": .flag,
        "transtype": .choice(["live", "file"]), "tsbpddelay": int64,
    ]
    /// What it reads only with the generic parser.
    private static let genericSRTOptions: [String: Value] = [
        "recv_buffer_size": int32, "send_buffer_size": int32, "srt_streamid": .text(byteCount: 0...512),
        "tsbpd": .flag,
    ]
    /// What other programs call them.
    private static let srtSynonyms = [
        "password": "passphrase", "pass": "passphrase", "key": "passphrase", "secret": "passphrase",
        "listen": "mode=listener", "listener": "mode=listener", "conntimeo": "connect_timeout", "fc": "ffs",
        "congestion": "smoother",
    ]
    /// The options of FFmpeg's RTMP, TCP and TLS code, and the two that a user may take for them. None is read from
    /// an RTMP URL.
    private static let rtmpOptions = [
        "rtmp_app", "rtmp_buffer", "rtmp_conn", "rtmp_enhanced_codecs", "rtmp_flashver",
        "rtmp_flush_interval",
        "rtmp_listen", "rtmp_live", "rtmp_pageurl", "rtmp_playpath", "rtmp_subscribe", "rtmp_swfhash",
        "rtmp_swfsize", "rtmp_swfurl", "rtmp_swfverify", "rtmp_tcurl", "listen_timeout", "rw_timeout",
        "tcp_nodelay", "tls_verify", "ca_file", "cafile", "listen", "timeout", "insecure", "passphrase",
    ]

    private let url: URLParts
    private let hasGenericParser: Bool

    /// Throws a usage error for an SRT or RTMP URL with an option that would have no effect. Other text passes.
    /// - Parameter hasGenericParser: FFmpeg reads an SRT URL's options like those of its command line.
    package static func check(_ text: String, hasGenericParser: Bool) throws(StageError) {
        guard let scheme = URLParts.scheme(of: text), scheme == "srt" || scheme.hasPrefix("rtmp") else {
            return
        }
        let authority = text.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" && $0 != "?" }
        if authority.split(separator: "@").last?.contains("=") == true {
            throw .usage("the options of an \(scheme):// URL must follow a question mark")
        }
        let options = FFmpegURLOptions(url: try URLParts(text), hasGenericParser: hasGenericParser)
        if scheme == "srt" { try options.checkSRT() } else { try options.checkRTMP() }
    }

    private func checkSRT() throws(StageError) {
        if url.path.contains("=") { throw error("the options must follow a question mark") }
        if url.user?.isEmpty == false {
            throw error("SRT has no user and password; use the option passphrase or streamid")
        }
        var seen: [Substring: Substring] = [:]
        for (name, value) in url.ffmpegOptions {
            let generic = FFmpegURLOptions.genericSRTOptions[String(name)]
            if generic != nil, !hasGenericParser {
                let advice = name == "srt_streamid" ? "did you mean streamid?" : "remove it"
                throw error("FFmpeg before 8.1 does not read \(name) from a URL; \(advice)")
            }
            guard let kind = generic ?? FFmpegURLOptions.srtOptions[String(name)] else {
                throw unknownSRTOption(name, hasValue: value != nil)
            }
            if let expected = expectation(of: kind, unmetBy: value, name: name) {
                throw error("\(name) must be \(expected)")
            }
            if value?.lowercased().contains("passphrase=") == true {
                throw error("the passphrase is part of the value of \(name); separate options with &")
            }
            // FFmpeg takes the first or the last, depending on its version.
            if let earlier = seen.updateValue(value ?? "", forKey: name), earlier != value ?? "" {
                throw error("\(name) is given twice")
            }
        }
    }

    private func unknownSRTOption(_ name: Substring, hasValue: Bool) -> StageError {
        if name.hasPrefix("amp;") { return error("options are separated by &, not by &amp;") }
        let known = FFmpegURLOptions.srtOptions.keys.sorted()
        let meant =
            FFmpegURLOptions.srtSynonyms[name.lowercased()]
            ?? Spelling.nearest(to: String(name), among: known)
        if let meant { return error("SRT has no option '\(name)'; did you mean \(meant)?") }
        // It may be the rest of a secret.
        guard hasValue else { return error("each option must be NAME=VALUE, and a value cannot contain &") }
        return error("SRT has no option '\(name)'; there are: \(known.joined(separator: ", "))")
    }

    /// What a value of `kind` must be; `nil` when FFmpeg reads `value` as it is meant.
    private func expectation(of kind: Value, unmetBy value: Substring?, name: Substring) -> String? {
        let text = value ?? ""
        switch kind {
        case .number(let range):
            if let number = number(text, name: name), range.contains(number) { return nil }
            let unit = name.contains("latency") || name.contains("delay") ? " of microseconds" : ""
            return "a whole number\(unit)" + (range.upperBound == .max ? "" : " up to \(range.upperBound)")
        case .flag:
            // Without the generic parser every word is read as 0.
            let words = ["false", "no", "off"] + (hasGenericParser ? ["true", "yes", "on", "auto"] : [])
            let isRead = (["-1", "0", "1"] + words).contains(text.lowercased())
            return isRead || (value == nil && hasGenericParser) ? nil : "0 or 1"
        case .choice(let words):
            if words.contains(String(text)) { return nil }
            let meant = Int(text) == nil ? Spelling.nearest(to: String(text), among: words) : nil
            return "one of " + words.prefix(3).joined(separator: ", ")
                + (meant.map { "; did you mean \($0)?" } ?? "")
        case .text(let range):
            // Only some versions of FFmpeg resolve percent escapes.
            let (longest, shortest) = (text.utf8.count, text.utf8.count - 2 * text.count { $0 == "%" })
            if longest >= range.lowerBound, shortest <= range.upperBound { return nil }
            return "\(range.lowerBound) to \(range.upperBound) bytes long"
        }
    }

    /// The number that FFmpeg reads from all of `text`.
    private func number(_ text: Substring, name: Substring) -> Int64? {
        if text.hasPrefix("0x"), hasGenericParser || name == "minversion" {
            return Int64(text.dropFirst(2), radix: 16)
        }
        guard hasGenericParser, Int64(text) == nil else { return Int64(text) }
        if name.hasSuffix("_size"), let size = ["ts_size": 1316, "max_size": 1456][text] {
            return Int64(size)
        }
        let factor = text.last.flatMap { ["k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9][$0] }
        return Double(factor == nil ? text : text.dropLast()).flatMap {
            Int64(exactly: ($0 * (factor ?? 1)).rounded())
        }
    }

    /// The query belongs to the server, so only what is meant for FFmpeg is refused.
    private func checkRTMP() throws(StageError) {
        if url.text.contains(" ") {
            throw error(
                "FFmpeg ignores what follows a space in an RTMP URL; remove it, or write the space as %20")
        }
        if URLParts.isRTMPListener(url.text) {
            guard url.ffmpegOptions.count == 1 else { throw error("an RTMP listener has no other options") }
            return
        }
        for (name, _) in url.ffmpegOptions {
            let name = name.lowercased()
            guard let meant = Spelling.nearest(to: name, among: FFmpegURLOptions.rtmpOptions) else {
                continue
            }
            // A name that is short, or differs by more, may well be the server's own.
            let differenceCount = Array(name).difference(from: Array(meant)).count
            guard name == meant || (meant.count > 7 || meant.contains("_")) && differenceCount <= 2 else {
                continue
            }
            let advice =
                switch meant {
                case "ca_file", "cafile", "tls_verify", "insecure": "use --ca-file or --insecure"
                case "listen": "to wait for a publisher, end an rtmp:// URL with ?listen=1"
                case "passphrase": "use rtmps:// to encrypt"
                default: "remove it (the demux stage takes it in options)"
                }
            let hint = name == meant ? "" : " (did you mean \(meant)?)"
            throw error(
                "'\(name)'\(hint) has no effect in an RTMP URL, whose query goes to the server; \(advice)")
        }
    }

    private func error(_ message: String) -> StageError {
        .usage("'\(url.origin)\(url.path.isEmpty ? "?" : "/")***': \(message)")
    }
}

extension URLParts {
    /// The query as FFmpeg splits it: names keep their case, and `#` has no meaning.
    fileprivate var ffmpegOptions: [(name: Substring, value: Substring?)] {
        query.split(separator: "&").map { pair in
            let name = pair.prefix { $0 != "=" }
            return (name, name.endIndex == pair.endIndex ? nil : pair[name.endIndex...].dropFirst())
        }
    }

    /// True for an RTMP URL at which Freshet itself waits for a publisher.
    package static func isRTMPListener(_ url: String) -> Bool { scheme(of: url) == "rtmp" && isListener(url) }

    /// True when the options in `url` mean to wait for a peer. FFmpeg's RTSP and HTTP code reads no options from a URL:
    /// there `listen=1` goes to the server.
    package static func isListener(_ url: String) -> Bool {
        guard let parts = try? URLParts(url) else { return false }
        let options = parts.ffmpegOptions
        switch parts.scheme {
        case "srt": return options.first { $0.name == "mode" }?.value == "listener"
        case "rtmp": return options.contains { $0 == ("listen", "1") || $0 == ("mode", "listener") }
        case "tcp", "tls": return options.first { $0.name == "listen" }.map { $0.value != "0" } ?? false
        default: return false
        }
    }
}
