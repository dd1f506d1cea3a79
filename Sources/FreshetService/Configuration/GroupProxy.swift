import FreshetCore
import FreshetEngine
import FreshetNet
import Glibc

/// The `udpxy` section: which multicast groups clients may ask for by `/udp/GROUP:PORT` and `/rtp/GROUP:PORT`.
struct GroupProxy: Sendable {
    /// A group that a client asks for.
    struct Group: Sendable {
        let scheme: String
        let address: SocketAddress
        /// The sender, for source-specific multicast.
        let source: SocketAddress?

        /// Reads `/SCHEME/[SOURCE@]GROUP:PORT`. As in udpxy, any of `%~+-^` may stand for the colon, and what follows
        /// the port is ignored. udpxy resolves no percent escapes, so they are tried second.
        init?(scheme: String, rawPath: String) {
            let text = rawPath.split(separator: "/").dropFirst().first ?? ""
            guard let found = Group.read(text) ?? Group.read(PercentText.lenient(text)[...]) else {
                return nil
            }
            (self.scheme, address, source) = (scheme, found.group, found.source)
        }

        private static func read(_ label: Substring) -> (group: SocketAddress, source: SocketAddress?)? {
            // Two IPv6 addresses and a port fit in this. They have colons too, so the last separator that fits counts.
            let text = label.prefix(128)
            for cut in text.indices.reversed() where ":%~+-^ ".contains(text[cut]) {
                let digits = text[cut...].dropFirst().prefix { $0.isASCII && $0.isNumber }
                let hosts = text[..<cut].split(separator: "@")
                // `%3A` is an escaped colon, not port 3.
                guard let port = UInt16(digits), port > 0, text[cut] != "%" || digits.count > 1,
                    let group = hosts.last.flatMap(host), group.isMulticast, hosts.count <= 2
                else { continue }
                let source = hosts.count == 2 ? host(hosts[0]) : nil
                if hosts.count == 1 || source != nil { return (group.with(port: port), source) }
            }
            return nil
        }

        /// udpxy reads IPv4 by `inet_aton`, which also takes `239.001.001.001`.
        private static func host(_ text: Substring) -> SocketAddress? {
            var ip = in_addr()
            guard !text.contains(where: \.isWhitespace), inet_aton(String(text), &ip) == 1 else {
                return SocketAddress(text.filter { !"[]".contains($0) }, port: 0)
            }
            return SocketAddress(mapped: 0, 0xFFFF_0000_0000 | UInt64(UInt32(bigEndian: ip.s_addr)), port: 0)
        }

        /// The name of its channel.
        var channelName: String {
            let parts = [scheme, source?.host, address.host, "\(address.port)"].compactMap { $0 }
            return String(parts.joined(separator: "-").map { $0 == ":" || $0 == "%" ? "_" : $0 }.suffix(64))
        }
    }

    /// A subnet of groups, on one port or on any.
    private struct Range {
        let subnet: Subnet
        let family: SocketAddress.Family
        let port: UInt16?

        /// Reads `GROUP`, `GROUP:PORT` or `GROUP/BITS`.
        init?(_ text: String) {
            let base = String(text.prefix { $0 != "/" })
            let pair = SocketAddress(base, port: 0) == nil ? SocketAddress.split(base) : nil
            let host = pair?.host ?? base
            guard let address = SocketAddress(host, port: 0), address.isMulticast,
                let subnet = Subnet(host + text.dropFirst(base.count))
            else { return nil }
            (self.subnet, family, port) = (subnet, address.family, pair?.port)
        }

        func contains(_ address: SocketAddress) -> Bool {
            address.family == family && (port ?? address.port) == address.port && subnet.contains(address)
        }
    }

    private let ranges: [Range]
    private let interface: String?
    private let location: SourceLocation
    /// The most groups that are joined at once.
    let groupLimit: Int

    /// Reads the section.
    init(_ value: JSON5Value) throws(PipelineError) {
        var settings = try Settings(value, of: "udpxy", declared: .udpxy)
        location = value.location
        ranges = try settings.texts("groups").map { setting throws(PipelineError) in
            guard let range = Range(setting.text) else {
                throw .usage(
                    "groups has multicast addresses such as 239.1.1.1, 239.1.1.1:5004 or 239.1.0.0/16, not "
                        + "'\(setting.text)'", at: setting.location)
            }
            return range
        }
        interface = try settings.text("interface")?.text
        groupLimit = try settings.integer("limit", in: 1...ServiceConfiguration.channelLimit) ?? 64
        try settings.finish()
        if ranges.isEmpty { throw .usage("udpxy needs groups, such as [\"239.1.0.0/16\"]", at: location) }
    }

    /// True when clients may ask for `group`.
    func allows(_ group: Group) -> Bool { ranges.contains { $0.contains(group.address) } }

    /// The on-demand channel of `group`.
    func channel(of group: Group) throws(PipelineError) -> ChannelDefinition {
        let query = [interface.map { "interface=\($0)" }, group.source.map { "source=\($0.host)" }].compactMap
        { $0 }
        let url =
            "\(group.scheme)://\(group.address)" + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
        let members = [("source", url), ("on-demand", "2s")].map {
            ($0, JSON5Value(content: .string($1), location: location))
        }
        return try ChannelDefinition(
            group.channelName, at: location, JSON5Value(object: members, at: location), from: .udpxy)
    }
}
