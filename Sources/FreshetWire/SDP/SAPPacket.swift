/// A packet of the Session Announcement Protocol (RFC 2974 §6) with an SDP payload.
package struct SAPPacket: Equatable, Sendable {
    /// The session has ended.
    package var isDeletion: Bool
    /// With `origin`, names this version of the announcement.
    package var hash: UInt16
    /// The announcer's address: 4 or 16 bytes.
    package var origin: [UInt8]
    /// SDP text. A deletion may have only the `o=` line.
    package var payload: [UInt8]

    /// The UDP port of announcements.
    package static let port: UInt16 = 9875
    /// Bytes of a packet that are read at most. RFC 2974 recommends 1024.
    package static let byteCountLimit = 4096
    private static let payloadType = Array("application/sdp".utf8)

    /// A packet of these values.
    package init(isDeletion: Bool = false, hash: UInt16, origin: [UInt8], payload: [UInt8]) {
        self.isDeletion = isDeletion
        self.hash = hash
        self.origin = origin
        self.payload = payload
    }

    /// The packet in `datagram`; `nil` when it is malformed, encrypted, compressed, or not of SDP. Authentication data
    /// is skipped.
    package init?(parsing datagram: RawSpan) {
        var reader = ByteReader(datagram)
        guard datagram.byteCount <= SAPPacket.byteCountLimit, let flags = reader.uint8(), flags >> 5 == 1,
            flags & 0x03 == 0, let authenticationWordCount = reader.uint8(), let hash = reader.uint16(),
            let origin = reader.copy(flags & 0x10 == 0 ? 4 : 16),
            reader.skip(4 * Int(authenticationWordCount)),
            var payload = reader.copy(reader.remainingByteCount)
        else { return nil }
        // The payload type may be left out.
        if !payload.starts(with: "v=0".utf8), !payload.starts(with: "o=".utf8) {
            let type = payload.prefix { $0 != 0 }
            guard String(decoding: type, as: UTF8.self).lowercased() == "application/sdp" else { return nil }
            payload = Array(payload.dropFirst(type.count + 1))
        }
        self.init(isDeletion: flags & 0x04 != 0, hash: hash, origin: origin, payload: payload)
    }

    /// The datagram.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = [0x20 | (origin.count == 16 ? 0x10 : 0) | (isDeletion ? 0x04 : 0), 0]
        bytes.append(bigEndian: hash)
        return bytes + origin + SAPPacket.payloadType + [0] + payload
    }

    /// The groups that a listener joins: those of the IPv4 scopes, with the link-local one that VLC announces to, and of
    /// four IPv6 scopes.
    package static let groups: [PeerAddress] =
        [0xEFFF_FFFF, 0xEFC3_FFFF, 0xE002_7FFE, 0xE000_00FF].map { PeerAddress(v4: $0, port: port) }
        + [2, 5, 8, 14].map(group(ofScope:))

    /// The group to which a stream sent to `destination` is announced (RFC 2974 §3). A stream that is sent to no group
    /// is announced in the local scope.
    package static func group(for destination: PeerAddress) -> PeerAddress {
        guard let v4 = destination.v4 else {
            let scope = destination.high >> 56 == 0xFF ? destination.high >> 48 & 0xF : 5
            // Listeners join only some scopes: this is the widest of them that is not wider than the stream's.
            return group(ofScope: [14, 8, 5].first { $0 <= scope } ?? 2)
        }
        if v4 >> 16 == 0xEFFF || v4 >> 28 != 0xE { return groups[0] }
        return v4 >> 24 == 0xEF ? groups[1] : groups[2]
    }

    private static func group(ofScope scope: UInt64) -> PeerAddress {
        PeerAddress(high: (0xFF00 | scope) << 48, low: 0x2_7FFE, port: port)
    }
}
