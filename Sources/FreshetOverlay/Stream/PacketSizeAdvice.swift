internal import FreshetWire

/// How many TS packets fit a datagram on a path with a small MTU.
package enum PacketSizeAdvice {
    /// The least MTU of IPv6 (RFC 8200 §5), which tunnels and VPNs keep to.
    package static let tunnelMTU = 1280
    /// An RLC packet is so much longer than those that it protects. ST 2022-1 and retransmissions add less.
    package static let fecByteCount = 30

    /// The header and the authentication tag of an encrypted packet.
    private static let encryptedByteCount = SignatureExtension.headerByteCount + 16

    /// The bytes of the IP and UDP headers.
    package static func headerByteCount(isIPv4: Bool) -> Int { isIPv4 ? 28 : 48 }

    /// The `--ts-packets` with which a stream and its FEC fit `mtu`, if its datagrams have `byteCount` bytes now.
    package static func count(fitting mtu: Int, insteadOf byteCount: Int, isIPv4: Bool) -> Int {
        // What is no whole TS packet is the RTP header, a signature and an authentication tag.
        let overhead = byteCount % TSPacket.byteCount + fecByteCount + headerByteCount(isIPv4: isIPv4)
        return max(1, min(7, (mtu - overhead) / TSPacket.byteCount))
    }

    /// The option that says so. If `byteCount` is unknown, it has the figure for a signed stream too.
    package static func option(fitting mtu: Int, insteadOf byteCount: Int?, isIPv4: Bool) -> String {
        let plain = count(fitting: mtu, insteadOf: byteCount ?? RTPHeader.fixedByteCount, isIPv4: isIPv4)
        let signed = count(fitting: mtu, insteadOf: byteCount ?? encryptedByteCount, isIPv4: isIPv4)
        return "--ts-packets \(plain)" + (signed == plain ? "" : " (\(signed) for a signed stream)")
    }

    /// The length of a full datagram of a stream with this mean payload, in which a few datagrams are short.
    package static func fullByteCount(meanPayload: Int) -> Int {
        let count = (meanPayload + TSPacket.byteCount * 3 / 4) / TSPacket.byteCount
        return RTPHeader.fixedByteCount + count * TSPacket.byteCount
    }

    /// The `--ts-packets` to try on a path of unknown MTU that drops datagrams of `byteCount` bytes.
    package static func count(insteadOf byteCount: Int, isIPv4: Bool) -> Int {
        let fitting = count(fitting: tunnelMTU, insteadOf: byteCount, isIPv4: isIPv4)
        return max(1, min(fitting, byteCount / TSPacket.byteCount - 1))
    }
}
