import CLinux

/// Sees the IP packets for one address as they arrive, before the firewall and the reverse-path filter. Needs CAP_NET_RAW.
package struct PacketCapture: ~Copyable {
    private let descriptor: Descriptor
    private let destination: SocketAddress

    /// Captures what is sent to `destination`, which may be any address, and IGMP or MLD.
    package init(to destination: SocketAddress) throws(SystemCallError) {
        let (family, ip) = (destination.family.code, destination.ipBytes)
        let number = try check("cannot capture packets") {
            destination.isAny ? clinux_capture_open(family, nil) : clinux_capture_open(family, ip)
        }
        self.destination = destination
        descriptor = Descriptor(taking: number)
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// Passes on what waits, at most `limit` packets, each with the index of its interface.
    package func read(limit: Int, _ take: (CapturedPacket, UInt32) -> Void) {
        var bytes = [UInt8](repeating: 0, count: 256)
        for _ in 0..<limit {
            var index: UInt32 = 0
            let count = Int(clinux_capture_read(number, &bytes, bytes.count, &index))
            if count < 0 { return }
            guard let packet = CapturedPacket(Array(bytes[..<count])) else { continue }
            if packet.kind == .query || destination.isAny || packet.destination.mapped == destination.mapped {
                take(packet, index)
            }
        }
    }
}

/// The headers of a UDP datagram or a membership query, in IPv4 (RFC 791) or IPv6 (RFC 8200).
package struct CapturedPacket: Equatable, Sendable {
    /// What it carries.
    package enum Kind: Sendable {
        /// A whole UDP datagram.
        case datagram
        /// The first fragment of one.
        case firstFragment
        /// An IGMP or MLD query (RFC 3376 §4.1, RFC 3810 §5.1).
        case query
    }

    /// What it carries.
    package let kind: Kind
    /// Who sent it; port 0.
    package let source: SocketAddress
    /// Where to, with a datagram's port.
    package let destination: SocketAddress
    /// Its TTL or hop limit on arrival.
    package let ttl: Int
    /// The length of the IP packet.
    package let byteCount: Int
    /// The start of a datagram's payload, as far as it was captured. That is enough for a sender's RTCP.
    package let payload: [UInt8]

    /// The packet that begins with `bytes`; `nil` for anything else, and for later fragments.
    package init?(_ bytes: [UInt8]) {
        func number(_ start: Int, _ count: Int) -> UInt64 {
            bytes.dropFirst(start).prefix(count).reduce(0) { $0 << 8 | UInt64($1) }
        }
        guard bytes.count >= 28 else { return nil }
        let isIPv4 = bytes[0] >> 4 == 4
        guard isIPv4 || bytes[0] >> 4 == 6 && bytes.count >= 48 else { return nil }
        var (next, start) = isIPv4 ? (bytes[9], Int(bytes[0] & 0x0F) * 4) : (bytes[6], 40)
        var (offset, hasMore) = isIPv4 ? (number(6, 2) & 0x1FFF, bytes[6] & 0x20 != 0) : (0, false)
        if !isIPv4, next == 44 { (offset, hasMore) = (number(42, 2) >> 3, bytes[43] & 1 != 0) }
        // One hop-by-hop or fragment header.
        if !isIPv4, next == 0 || next == 44 { (next, start) = (bytes[40], 48 + 8 * Int(bytes[41])) }
        guard offset == 0, start + 8 <= bytes.count else { return nil }
        switch (next, bytes[start]) {
        case (17, _): kind = hasMore ? .firstFragment : .datagram
        case (2, 0x11), (58, 130): kind = .query
        default: return nil
        }
        func address(_ start: Int, port: UInt16) -> SocketAddress {
            isIPv4
                ? SocketAddress(mapped: 0, 0xFFFF << 32 | number(start, 4), port: port)
                : SocketAddress(mapped: number(start, 8), number(start + 8, 8), port: port)
        }
        source = address(isIPv4 ? 12 : 8, port: 0)
        destination = address(isIPv4 ? 16 : 24, port: next == 17 ? UInt16(number(start + 2, 2)) : 0)
        ttl = Int(bytes[isIPv4 ? 8 : 7])
        byteCount = Int(isIPv4 ? number(2, 2) : number(4, 2) + 40)
        // A short Ethernet frame has padding behind the IP packet.
        payload = Array(bytes.prefix(byteCount).dropFirst(start + 8))
    }
}
