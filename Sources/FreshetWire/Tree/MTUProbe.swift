/// Padding behind a LOCATE, by which a host finds the MTU of its path to a reflector: an RTCP APP packet named "FRS2",
/// subtype 25. The reflector pads its answer to the same length, so both directions are tested without amplification.
package enum MTUProbe {
    private static var subtype: Int { 25 }
    private static var headerByteCount: Int { 16 }

    /// The longest datagram whose answer is padded: all that Ethernet carries.
    package static var byteCountLimit: Int { 1472 }

    /// True if `packet` is such padding.
    package static func isPadding(_ packet: borrowing RTCPPacket) -> Bool {
        packet.isOfSecondSeries(subtype, byteCount: headerByteCount)
    }

    /// Pads the datagram of `byteCount` bytes in `bytes` to `total`, rounded down to 32 bits. Returns its length, which
    /// stays as it is if the padding does not fit.
    package static func pad(_ bytes: inout MutableRawSpan, from byteCount: Int, to total: Int) -> Int {
        let paddingByteCount = (total &- byteCount) / 4 &* 4
        guard paddingByteCount >= headerByteCount else { return byteCount }
        var rest = bytes._mutatingExtracting(droppingFirst: byteCount)
        var compound = CompoundWriter(&rest)
        guard compound.beginSecondSeries(subtype, ssrc: 0, flags: 0, byteCount: paddingByteCount) else {
            return byteCount
        }
        for _ in 0..<(paddingByteCount &- 14) / 2 { compound.writer.write(0 as UInt16) }
        return byteCount &+ paddingByteCount
    }
}
