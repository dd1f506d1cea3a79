/// The sender report and the heartbeat that a Freshet source sends in one datagram.
package struct SourceStatus {
    /// The sender report.
    package let report: SenderReport
    /// The heartbeat.
    package let heartbeat: Heartbeat

    /// The two in `datagram`; `nil` if it is something else.
    package init?(_ datagram: RawSpan) {
        guard datagram.byteCount > 1, datagram.uint8(at: 1) == RTCPPacket.Kind.senderReport,
            var packets = CompoundPacket(parsing: datagram), let first = packets.next(),
            let report = SenderReport(first)
        else { return nil }
        while let packet = packets.next() {
            guard let heartbeat = Heartbeat(packet) else { continue }
            self.report = report
            self.heartbeat = heartbeat
            return
        }
        return nil
    }
}
