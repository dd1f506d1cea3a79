import FreshetCore
import FreshetEngine
import FreshetNet

/// The `udpxy` section: which multicast groups clients may ask for by `/udp/GROUP:PORT` and `/rtp/GROUP:PORT`.
struct GroupProxy: Sendable {
    /// A group that a client asks for.
    struct Group: Sendable {
        let scheme: String
        let address: SocketAddress
        /// The sender, for source-specific multicast.
        let source: SocketAddress?

        /// Reads `[SOURCE@]GROUP:PORT`. As in udpxy, any of `~+-^` may stand for the colon.
        init?(scheme: String, _ text: Substring) {
            let parts = text.split(separator: "@")
            guard let place = parts.last, parts.count <= 2,
                let cut = place.lastIndex(where: ":~+-^ ".contains),
                let port = UInt16(place[cut...].dropFirst()),
                port > 0,
                let address = SocketAddress(place[..<cut].filter { !"[]".contains($0) }, port: port),
                address.isMulticast
            else { return nil }
            source = parts.count == 2 ? SocketAddress(parts[0].filter { !"[]".contains($0) }, port: 0) : nil
            if parts.count == 2, source == nil { return nil }
            self.scheme = scheme
            self.address = address
        }

        /// The name of its channel.
        var channelName: String {
            let parts = [scheme, source?.host, address.host, "\(address.port)"].compactMap { $0 }
            return String(parts.joined(separator: "-").map { $0 == ":" || $0 == "%" ? "_" : $0 }.suffix(64))
        }
    }

    /// Addresses that share their first bits, on one port or on any.
    private struct Range: Equatable {
        var bytes: [UInt8]
        var bitCount: Int
        var port: UInt16?

        /// Reads `GROUP`, `GROUP:PORT` or `GROUP/BITS`.
        init?(_ text: String) {
            let parts = text.split(separator: "/", omittingEmptySubsequences: false)
            var address = SocketAddress(String(parts[0]), port: 0)
            if address == nil, let (host, port) = SocketAddress.split(String(parts[0])) {
                (address, self.port) = (SocketAddress(host, port: port), port)
            }
            guard let address, address.isMulticast, parts.count <= 2 else { return nil }
            bytes = address.ipBytes
            guard let bits = parts.count == 2 ? Int(parts[1]) : bytes.count * 8,
                (0...bytes.count * 8).contains(bits)
            else { return nil }
            bitCount = bits
        }

        func contains(_ address: SocketAddress) -> Bool {
            let other = address.ipBytes
            return other.count == bytes.count && (port ?? address.port) == address.port
                && (0..<bitCount).allSatisfy { (other[$0 / 8] ^ bytes[$0 / 8]) & (0x80 >> ($0 % 8)) == 0 }
        }
    }

    private let ranges: [Range]
    private let interface: String?
    private let location: SourceLocation
    /// The most groups that are joined at once.
    let groupLimit: Int

    /// Reads the section.
    init(_ value: JSON5Value) throws(PipelineError) {
        var settings = try Settings(value, of: "udpxy")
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
