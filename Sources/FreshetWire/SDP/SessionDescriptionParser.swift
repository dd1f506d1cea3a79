internal import FreshetCore

extension SessionDescription {
    /// The most bytes of text that are read.
    public static let byteCountLimit = 65_536

    /// The stream that `bytes`, an SDP text, describes. The text is UTF-8, or UTF-16 with a byte order mark; what is
    /// not valid UTF-8 is read as Latin-1.
    public init?(parsing bytes: RawSpan) {
        guard bytes.byteCount <= SessionDescription.byteCountLimit else { return nil }
        let all = (0..<bytes.byteCount).map { bytes.uint8(at: $0) }
        let isUTF8 = all.starts(with: TextDecoder.utf8Mark)
        self.init(parsing: isUTF8 ? String(decoding: all, as: UTF8.self) : TextDecoder.decode(all))
    }

    /// The stream that the SDP `text` describes: its first medium that is RTP, MPEG-TS where there is one.
    ///
    /// `nil` when the text does not begin as SDP, names no such medium or no address for it. It reads what editors and
    /// devices write: a byte order mark, any line end, blank lines, comments, extra spaces and tabs, keywords in any
    /// letter case, and the `SDP:` that FFmpeg prints first. Unknown lines are skipped.
    public init?(parsing text: String) {
        self.init(anyTransport: text)
        if transport != .rtp { return nil }
    }

    /// The stream that the payload of an announcement describes, which may also be raw UDP or a relay tree. What is not
    /// valid UTF-8 is read as Latin-1.
    package init?(announced payload: [UInt8]) {
        self.init(anyTransport: TextDecoder.utf8OrLatin1(payload))
    }

    private init?(anyTransport text: String) {
        guard text.utf8.count <= SessionDescription.byteCountLimit else { return nil }
        var parser = SDPParser()
        var isFirst = true
        let body = text.unicodeScalars.drop { $0 == "\u{FEFF}" }
        for raw in body.split(whereSeparator: { $0 == "\n" || $0 == "\r" || $0 == "\0" }) {
            var line = Substring(raw).drop(while: \.isWhitespace)
            while line.last?.isWhitespace == true { line.removeLast() }
            if line.isEmpty || line.first == "#" || line.first == ";" || isFirst && line == "SDP:" {
                continue
            }
            if isFirst, line.filter({ !$0.isWhitespace }) != "v=0" { return nil }
            isFirst = false
            guard line.utf8.count > 2, line.utf8.dropFirst().first == UInt8(ascii: "=") else { continue }
            let value = Substring(line.utf8.dropFirst(2)).drop(while: \.isWhitespace)
            guard parser.take(line.utf8[line.utf8.startIndex], value) else { return nil }
        }
        guard let description = parser.best else { return nil }
        self = description
    }
}

/// What has been read of a description so far.
private struct SDPParser {
    /// One a=source-filter line that includes sources (RFC 4570).
    private typealias Filter = (destination: String, sources: [String])

    /// One m= section.
    private struct Medium {
        var port: UInt16
        var payloadTypes: [UInt8]
        var connection: (address: SessionDescription.Address, timeToLive: UInt8?)?
        var controlPort: UInt16?
        var mappings: [(payloadType: UInt8, name: Substring, clockRate: UInt32)] = []
        var filters: [Filter] = []
        var transport: SessionDescription.Transport?
    }

    private var name = ""
    private var origin = (id: UInt64(0), version: UInt64(0), address: SessionDescription.Address("0.0.0.0"))
    private var connection: (address: SessionDescription.Address, timeToLive: UInt8?)?
    private var filters: [Filter] = []
    private var media: [Medium] = []
    private var freshetURL: String?

    private static let mediumLimit = 64
    private static let sourceLimit = 64

    /// Takes the line "`type`=`value`"; false when the description cannot be used.
    mutating func take(_ type: UInt8, _ value: Substring) -> Bool {
        let words = value.split(whereSeparator: \.isWhitespace)
        switch type {
        case UInt8(ascii: "s"):
            name = value == "-" ? "" : String(value)
        case UInt8(ascii: "o"):
            // Devices leave the user name out, or put spaces in it. Receiving does not depend on this line.
            let fields = Array(words.suffix(5))
            guard fields.count == 5, SDPParser.isAddress(fields[4]) else { break }
            origin = (UInt64(fields[0]) ?? 0, UInt64(fields[1]) ?? 0, .init(String(fields[4])))
        case UInt8(ascii: "c"):
            guard let parsed = SDPParser.connection(words) else { return false }
            if media.isEmpty { connection = parsed } else { media[media.count - 1].connection = parsed }
        case UInt8(ascii: "m"):
            return takeMedium(words)
        case UInt8(ascii: "a"):
            takeAttribute(value)
        default:
            break
        }
        return true
    }

    /// `IN IP4 239.1.2.3/ttl[/count]` or `IN IP6 ff15::1[/count]` (RFC 8866 §5.7).
    private static func connection(
        _ words: [Substring]
    ) -> (address: SessionDescription.Address, timeToLive: UInt8?)? {
        guard words.count == 3, words[0].uppercased() == "IN" else { return nil }
        let family = words[1].uppercased()
        let parts = words[2].split(separator: "/", omittingEmptySubsequences: false)
        let address = SessionDescription.Address(String(parts[0]))
        guard isAddress(parts[0]), family == address.family || family == "IP6" else {
            return nil
        }
        if family == "IP6" || parts.count == 1 { return (address, nil) }
        guard let timeToLive = UInt8(parts[1]) else { return nil }
        return (address, timeToLive)
    }

    /// True for what may stand for an address or a host name.
    private static func isAddress(_ text: Substring) -> Bool {
        guard !text.isEmpty, text.utf8.count <= 255 else { return false }
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "z"),
                UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "."), UInt8(ascii: ":"),
                UInt8(ascii: "-"):
                continue
            default: return false
            }
        }
        return true
    }

    /// `video port[/count] RTP/AVP payloadType…` (RFC 8866 §5.14).
    private mutating func takeMedium(_ words: [Substring]) -> Bool {
        guard words.count >= 4, media.count < SDPParser.mediumLimit else { return false }
        guard let port = words[1].split(separator: "/").first.flatMap({ UInt16($0) }) else { return false }
        let isRTP = words[2].uppercased().hasPrefix("RTP/")
        let types = isRTP ? words[3...].compactMap { UInt8($0) }.filter { $0 < 128 } : []
        var medium = Medium(port: port, payloadTypes: types, transport: types.isEmpty ? nil : .rtp)
        let format = (words[2] + " " + words[3]).lowercased()
        if ["udp mpeg", "udp 33", "raw/raw/udp 33", "mp2t/h2221/udp 33"].contains(format) {
            medium.transport = .udp
        } else if format == "tcp freshet" {
            medium.transport = .tree
        }
        if medium.payloadTypes.isEmpty { medium.payloadTypes = [RTPHeader.transportStreamPayloadType] }
        media.append(medium)
        return true
    }

    private mutating func takeAttribute(_ value: Substring) {
        let name = value.prefix { $0 != ":" }.lowercased()
        let fields = value.drop { $0 != ":" }.dropFirst().split(whereSeparator: \.isWhitespace)
        if name == "source-filter" {
            // "source-filter: incl IN IP4 group source…"
            guard fields.count >= 5, fields[0].lowercased() == "incl", fields[1].uppercased() == "IN" else {
                return
            }
            let found = fields[4...].prefix(SDPParser.sourceLimit).filter { SDPParser.isAddress($0) }.map {
                String($0)
            }
            let filter = (fields[3].prefix { $0 != "/" }.lowercased(), found)
            if media.isEmpty { filters.append(filter) } else { media[media.count - 1].filters.append(filter) }
        } else if name == "rtpmap", !media.isEmpty, fields.count == 2 {
            let parts = fields[1].split(separator: "/")
            guard let type = UInt8(fields[0]), parts.count >= 2,
                let rate = UInt32(parts[1]), media[media.count - 1].mappings.count < 128
            else { return }
            media[media.count - 1].mappings.append((type, parts[0], rate))
        } else if name == "x-freshet" {
            freshetURL = fields.first.map { String($0) }
        } else if name == "rtcp", !media.isEmpty {
            media[media.count - 1].controlPort = fields.first.flatMap { UInt16($0) }
        }
    }

    /// The sources that `filters` give for `address`, without those of the other IP version. A filter that names the
    /// address comes first. One that names another medium's address does not apply.
    private func sources(in filters: [Filter], for address: SessionDescription.Address) -> [String] {
        let named = Set(([connection] + media.map(\.connection)).compactMap { $0?.address.text.lowercased() })
        let own = filters.filter { $0.destination == address.text.lowercased() }
        let found = (own.isEmpty ? filters.filter { !named.contains($0.destination) } : own).flatMap(
            \.sources)
        let fitting = found.filter { source in
            let isIPv4 = source.allSatisfy { $0.isNumber || $0 == "." }
            return address.isIPv6 ? !isIPv4 : !source.contains(":")
        }
        return Array(fitting.prefix(SDPParser.sourceLimit))
    }

    /// The first medium of MPEG-TS in RTP; without any, the first of RTP; without any, the first of another transport.
    var best: SessionDescription? {
        var other: SessionDescription?
        let rtp = media.filter { $0.transport == .rtp }
        for medium in rtp.isEmpty ? media : rtp {
            guard let transport = medium.transport, let connection = medium.connection ?? connection else {
                continue
            }
            let own = sources(in: medium.filters, for: connection.address)
            let senders = own.isEmpty ? sources(in: filters, for: connection.address) : own
            for type in medium.payloadTypes {
                let mapping = medium.mappings.first { $0.payloadType == type }
                // Type 33 is MPEG-TS without a word (RFC 3551 §6).
                let isStatic = mapping == nil && type == RTPHeader.transportStreamPayloadType
                var found = SessionDescription(
                    name: name, origin: origin.address.text, address: connection.address.text,
                    port: medium.port,
                    timeToLive: connection.timeToLive ?? 1,
                    sources: senders,
                    sessionID: origin.id, sessionVersion: origin.version)
                found.transport = transport
                found.freshetURL = freshetURL
                found.payloadType = type
                found.controlPort = medium.controlPort ?? medium.port &+ 1
                found.encodingName = mapping.map { String($0.name) } ?? (isStatic ? "MP2T" : "")
                found.clockRate = mapping?.clockRate ?? (isStatic ? 90_000 : 0)
                if isStatic || found.encodingName.uppercased() == "MP2T" { return found }
                if other == nil { other = found }
            }
        }
        return other
    }
}
