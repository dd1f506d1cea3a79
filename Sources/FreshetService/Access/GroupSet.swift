import FreshetMedia
import FreshetNet

/// The multicast groups of streams, each with its media port.
struct GroupSet: Sendable {
    /// Retransmissions and FEC use up to this many ports above the media port.
    private static let repairPortCount: UInt16 = 4

    private var groups: Set<SocketAddress> = []

    /// The group that `text` names as a URL or as `ADDRESS:PORT`; `nil` for any other text. No name is looked up.
    static func group(in text: String) -> SocketAddress? {
        guard let parts = try? URLParts(text), parts.scheme == nil || URLParts.Schemes.datagram.contains(text)
        else { return nil }
        // VLC's form of a URL may leave the port out.
        let port = (try? parts.port(from: 0)) ?? (parts.scheme == "udp" ? 1234 : 5004)
        guard let address = SocketAddress(String(parts.host.prefix { $0 != "%" }), port: port) else {
            return nil
        }
        return address.isMulticast ? address : nil
    }

    /// The groups of the SDP file at `path`, with the port of each of its media (RFC 8866 §5.7, §5.14).
    static func groups(inSDPFile path: String) -> [SocketAddress] {
        let text = String(decoding: FileTail.read(path, byteCount: 64 << 10).bytes, as: UTF8.self)
        var groups: [SocketAddress] = []
        var sessionHost: Substring?
        var media: [(port: UInt16, host: Substring?)] = []
        for line in text.split(whereSeparator: \.isNewline) {
            let fields = line.split(separator: " ").map { $0.prefix { $0 != "/" } }
            if line.hasPrefix("m="), fields.count > 1 { media.append((UInt16(fields[1]) ?? 0, sessionHost)) }
            guard line.hasPrefix("c="), fields.count > 2 else { continue }
            if media.isEmpty { sessionHost = fields[2] } else { media[media.count - 1].host = fields[2] }
        }
        for (port, host) in media {
            if let group = SocketAddress(String(host ?? ""), port: port), group.isMulticast {
                groups.append(group)
            }
        }
        return groups
    }

    /// Adds `others`.
    mutating func formUnion(_ others: [SocketAddress]) { groups.formUnion(others.map(GroupSet.unscoped)) }

    /// True when the media or the repair packets of one of the streams go to `address`.
    func covers(_ address: SocketAddress) -> Bool {
        let address = GroupSet.unscoped(address)
        return (0...min(address.port, GroupSet.repairPortCount)).contains {
            groups.contains(address.with(port: address.port - $0))
        }
    }

    private static func unscoped(_ address: SocketAddress) -> SocketAddress {
        SocketAddress(mapped: address.mapped.high, address.mapped.low, port: address.port)
    }
}
