public import FreshetCore

/// Where a stream goes to or comes from: `rtp://ADDRESS:PORT?key=value&…`, `rist://…` or
/// `udp://…`.
///
/// As a source, a group is joined and any other address is the local one to listen on; as a destination it is
/// sent to. IPv6 addresses stand in brackets.
public struct StreamURL: Equatable, Sendable, CustomStringConvertible {
    /// How the packets look on the wire.
    public enum Scheme: String, Sendable {
        /// RTP with MPEG-TS in it, RTCP on the port after it.
        case rtp
        /// Bare MPEG-TS.
        case udp
        /// RTP with MPEG-TS in it and what is lost asked for again: RIST Simple Profile (VSF TR-06-1).
        case rist
    }

    /// RTP or bare TS.
    public var scheme: Scheme
    /// The address and port.
    public var address: SocketAddress
    /// `interface=`: name or address of the interface to use.
    public var interface: String?
    /// `source=`: the one sender to listen to (source-specific multicast, RFC 4607).
    public var source: SocketAddress?
    /// `ttl=`: routers a datagram may pass (hop limit), 0 to 255.
    public var ttl: Int?
    /// `latency=`: how long a receiver waits for order; `watch` and `record` take it for their own, and a sender keeps
    /// its packets as long.
    public var latency: Nanoseconds?
    /// `control=on|off`: RTCP on the next port.
    public var hasControl: Bool?
    /// `dscp=`: the differentiated services code point, 0 to 63.
    public var dscp: Int?
    /// `hello=`: how long a sender to `rist://` waits for an answer before it begins.
    public var hello: Nanoseconds?
    /// `loopback=on|off`: receivers on the sending host get multicast too.
    public var hasLoopback: Bool?
    /// FFmpeg's `timeout=`: a receiver ends after this long without a packet.
    package var timeout: Nanoseconds?
    /// FFmpeg's `buffer_size=` and `fifo_size=`: the socket's buffer holds at least this many bytes.
    package var bufferByteCount: Int?

    /// `signer=`: the public key that the stream is signed with.
    package var signer: String?
    /// `max-age=`: signed packets that are older are dropped; zero: no limit.
    package var maximumAge: Nanoseconds?

    /// A URL without options.
    public init(scheme: Scheme, address: SocketAddress) {
        self.scheme = scheme
        self.address = address
    }

    /// The URL in `text`; without a scheme it is taken as one of `defaultScheme`. Host names are looked up.
    ///
    /// The forms of VLC and multicat are understood: `rtp://@GROUP:PORT`, `udp://SOURCE@GROUP:PORT`, and after an `@`
    /// no port for VLC's default. So are FFmpeg's options, such as `localaddr` and `pkt_size`.
    public init(_ text: String, defaultScheme: Scheme? = nil) throws(StageError) {
        guard let scheme = URLParts.scheme(of: text).map(Scheme.init(rawValue:)) ?? defaultScheme else {
            throw .usage("'\(text)': the address must begin with rtp://, rist:// or udp://")
        }
        let parts = try URLParts(text)
        self.scheme = scheme
        address = try StreamURL.address(parts, scheme)
        // TR-06-1 §5.1.1: media on an even port, RTCP on the odd one above it.
        if scheme == .rist && address.port % 2 != 0 {
            throw parts.error("the port of a rist:// address must be even, not \(address.port)")
        }
        if !parts.path.isEmpty {
            throw parts.error("nothing follows the port but options, as in ?interface=eth0&ttl=4")
        }
        if let user = parts.user, !user.isEmpty {
            // VLC allows a port after the sender's address, and does not use it.
            try setSource((try? URLParts(String(user)))?.host ?? String(user), parts)
        }
        for (key, value) in try StreamURLOptions.read(parts) { try apply(key, value, parts) }
        if signer != nil, scheme == .udp {
            throw parts.error("signer= needs rtp:// or rist://: the signature is in the RTP header")
        }
        if maximumAge != nil, signer == nil { throw parts.error("max-age= needs signer=") }
        // The zone of a link-local group is the interface to use.
        if interface == nil, address.isMulticast, address.scope != 0 {
            interface = NetworkInterface.numbered(address.scope)?.name
            address = address.with(scope: 0)
        }
        if source != nil, !address.isMulticast {
            throw parts.error("a source can be chosen only in a multicast group, and \(address.host) is none")
        }
    }

    /// The URLs that `text` joins by commas. A comma that no scheme follows belongs to the URL before it.
    package static func split(list text: String) -> [String] {
        var urls: [String] = []
        for part in text.split(separator: ",").map(String.init) {
            if URLParts.scheme(of: part) == nil, urls.last?.utf8.contains(UInt8(ascii: "?")) == true {
                urls[urls.count - 1] += "," + part
            } else {
                urls.append(part)
            }
        }
        return urls
    }

    private static func address(_ parts: URLParts, _ scheme: Scheme) throws(StageError) -> SocketAddress {
        let vlcPort: UInt16? = parts.user == nil ? nil : scheme == .udp ? 1234 : 5004
        guard let port = try parts.port(from: 1) ?? vlcPort else {
            throw parts.error("the port is missing; write ADDRESS:PORT")
        }
        if parts.host.isEmpty || parts.host == "*" { return .any(.ipv4, port: port) }
        guard let address = SocketAddress.resolve(parts.host, port: port) else {
            throw parts.error("'\(parts.host)' is neither an address nor the name of a host")
        }
        return address
    }

    private mutating func setSource(_ value: String, _ parts: URLParts) throws(StageError) {
        guard let sender = SocketAddress(value, port: 0) else {
            let wanted = value.contains(",") ? "one address" : "an address"
            throw parts.error("source must be \(wanted), not '\(value)'")
        }
        if sender.isMulticast {
            throw parts.error("source must be the address of a host, not the group '\(value)'")
        }
        if let source, source != sender { throw parts.error("two different sources are given") }
        source = sender.isAny ? nil : sender
    }

    private mutating func apply(_ key: String, _ value: String, _ parts: URLParts) throws(StageError) {
        switch key {
        case "interface": interface = value
        case "source": try setSource(value, parts)
        case "ttl": ttl = try StreamURLOptions.number(value, 0...255, key, parts)
        case "dscp": dscp = try StreamURLOptions.number(value, 0...63, key, parts)
        case "latency": latency = value == "auto" ? nil : try StreamURL.duration(value, key, parts)
        case "hello": hello = try StreamURL.duration(value, key, parts)
        case "timeout": timeout = try StreamURL.duration(value, key, parts)
        case "signer": signer = try parts.signer(value)
        case "max-age": maximumAge = try StreamURL.seconds(value, key, parts)
        case "control": hasControl = try StreamURL.flag(value, key, parts)
        case "loopback": hasLoopback = try StreamURL.flag(value, key, parts)
        case "socket-buffer": bufferByteCount = min(1 << 30, max(bufferByteCount ?? 0, Int(value) ?? 0))
        // `ts-packets` is for the stage that makes the datagrams; a pipeline passes it on with `query`.
        default: break
        }
    }

    private static func duration(
        _ value: String, _ key: String, _ parts: URLParts
    ) throws(StageError) -> Nanoseconds {
        guard let interval = ParameterReader.duration(value) else {
            let other = key == "latency" ? ", or auto" : ""
            throw parts.error("\(key) must be a time such as 200ms or 1.5s\(other), not '\(value)'")
        }
        return interval
    }

    private static func seconds(_ value: String, _ key: String, _ parts: URLParts) throws(StageError)
        -> Nanoseconds
    {
        let parameter = StageParameter(key, .seconds, default: nil, "")
        guard case .duration(let duration)? = try? ParameterReader.read(value, as: parameter, of: "") else {
            throw parts.error("\(key) must be a time such as 30s or 1h, not '\(value)'")
        }
        return duration
    }

    private static func flag(_ value: String, _ key: String, _ parts: URLParts) throws(StageError) -> Bool {
        let parameter = StageParameter(key, .flag, default: nil, "")
        guard case .flag(let flag)? = try? ParameterReader.read(value, as: parameter, of: "") else {
            throw parts.error("\(key) must be on or off, not '\(value)'")
        }
        return flag
    }

    /// The scheme, address and port.
    public var description: String { "\(scheme.rawValue)://\(address)" }

    /// Where RTCP goes: the next port (RFC 3550 §11); `nil` when there is none.
    public var controlAddress: SocketAddress? {
        address.port < .max ? address.with(port: address.port + 1) : nil
    }
}
