import FreshetCore
import FreshetNet
import FreshetWire

@testable import FreshetTools

/// Plays a sender to a ``RepairCheck`` in virtual time.
struct RepairScene {
    /// What the sender's RTCP is like.
    enum Reports { case offer, noOffer, foreign, none }

    static let media = SocketAddress("192.0.2.1", port: 4000)!
    static let control = media.with(port: 4321)

    var reports = Reports.offer
    /// The firewall lets the RTCP through.
    var isDelivered = true
    /// How many NACKs are lost before one is answered.
    var lostRequestCount = 0
    /// The answer comes at the RTCP port, as in a group.
    var answersAtControlPort = false
    var isRIST = false

    /// The check after `milliseconds` of a packet each 10 ms and a report each 500, and how many NACKs it has sent.
    func play(for milliseconds: Int64 = 5000) -> (check: RepairCheck, requestCount: Int) {
        var check = RepairCheck(isRIST: isRIST)
        var requestCount = 0
        for step in 0..<milliseconds / 10 {
            check.noteMedia(ssrc: 8, sequence: UInt16(step), from: Self.media)
            if step % 50 == 0, reports != .none {
                let report = self.report
                check.noteCaptured(report.span.bytes, from: Self.control.with(port: 0))
                if isDelivered { check.noteControl(report.span.bytes, from: Self.control) }
            }
            guard let sequence = check.nextRequest(at: .zero + .milliseconds(10 * step))?.sequence else {
                continue
            }
            requestCount += 1
            // A neighbour's retransmission does not show that the sender hears NACKs.
            retransmit(sequence, from: SocketAddress("192.0.2.2", port: 4000)!, to: &check)
            if requestCount > lostRequestCount { retransmit(sequence, from: Self.media, to: &check) }
        }
        return (check, requestCount)
    }

    private var report: [UInt8] {
        datagram { bytes in
            var writer = CompoundWriter(&bytes)
            writer.write(
                SenderReport(
                    ssrc: 8, ntpTime: NTPTime(bits: 0), rtpTimestamp: 0, packetCount: 1, octetCount: 1))
            if reports != .foreign {
                let flags: Heartbeat.Flags = reports == .offer ? .retransmits : []
                writer.write(Heartbeat(ssrc: 8, flags: flags, highestSequence: 0, packetCount: 1))
            }
            return writer.byteCount
        }
    }

    private func retransmit(_ sequence: UInt16, from sender: SocketAddress, to check: inout RepairCheck) {
        guard answersAtControlPort else { return check.noteMedia(ssrc: 9, sequence: sequence, from: sender) }
        let packet: [UInt8] = [
            0x80, 33, UInt8(sequence >> 8), UInt8(sequence & 255), 0, 0, 0, 0, 0, 0, 0, 9, 0x47,
        ]
        let wrapped = datagram { GroupRetransmission.write(packet.span.bytes, from: 2, into: &$0) ?? 0 }
        check.noteControl(wrapped.span.bytes, from: sender)
    }

    private func datagram(_ write: (inout MutableRawSpan) -> Int) -> [UInt8] {
        var storage = [UInt8](repeating: 0, count: 256)
        let count = storage.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            return write(&bytes)
        }
        return Array(storage[..<count])
    }
}
