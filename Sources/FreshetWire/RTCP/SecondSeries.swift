// Freshet's second series of RTCP APP packets. The subtypes of "FRSH" are all taken, so further messages are named
// "FRS2". Their subtypes start at 16, because libRIST reads low subtypes whatever the name.

extension RTCPPacket {
    /// "FRS2".
    static var secondSeriesName: UInt32 { 0x4652_5332 }

    /// True for a FRS2 message of `subtype` and the known version with at least `byteCount` bytes.
    func isOfSecondSeries(_ subtype: Int, byteCount: Int) -> Bool {
        applicationName == RTCPPacket.secondSeriesName && applicationSubtype == subtype
            && bytes.byteCount >= byteCount && bytes.uint8(at: 12) == Heartbeat.protocolVersion
    }
}

extension CompoundWriter {
    /// Starts a FRS2 message of the known version: everything up to byte 14. False if it does not fit.
    @_lifetime(self: copy self)
    mutating func beginSecondSeries(_ subtype: Int, ssrc: UInt32, flags: UInt8, byteCount: Int) -> Bool {
        guard begin(RTCPPacket.Kind.application, count: subtype, byteCount: byteCount) else { return false }
        writer.write(ssrc)
        writer.write(RTCPPacket.secondSeriesName)
        writer.write(Heartbeat.protocolVersion)
        writer.write(flags)
        return true
    }
}
