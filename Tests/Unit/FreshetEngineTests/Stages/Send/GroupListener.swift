import FreshetCore
import FreshetNet

@testable import FreshetEngine

/// What comes to one port of a group, and from whom.
final class GroupListener {
    // In this order: packets go home before their pool goes.
    private let port: ControlPort
    private var context = StageContext(pool: PacketPool(slotCount: 128), random: PRNG(seed: 1))
    private(set) var heard: [(bytes: [UInt8], sender: SocketAddress)] = []

    init(_ address: SocketAddress) throws {
        port = ControlPort(
            try ListeningSocket(address, interface: "lo", source: nil, bufferByteCount: 212_992))
    }

    func listen() {
        _ = port.read(limit: 8, context: &context) { packet, sender, _, _ in
            heard.append((Array(packet.unsafeBytes), sender))
        }
    }
}

/// The datagrams of group repair, byte by byte, for the stream with SSRC 2 and the member with SSRC 9.
enum GroupVectors {
    private static let report: [UInt8] = [0x80, 201, 0, 1, 0, 0, 0, 9]
    /// APP "FRS2", subtype 16.
    private static let mark: [UInt8] = [0x90, 204, 0, 3, 0, 0, 0, 9, 0x46, 0x52, 0x53, 0x32, 1, 0, 0, 0]

    /// A generic NACK of one packet (RFC 4585 §6.2.1). Without the mark it is what the first release sends.
    static func request(_ sequence: UInt8, isMarked: Bool) -> [UInt8] {
        report + (isMarked ? mark : []) + [0x81, 205, 0, 3, 0, 0, 0, 9, 0, 0, 0, 2, 0, sequence, 0, 0]
    }

    /// The retransmission of `rtp(sequence)` on the control port: APP "FRS2", subtype 17.
    static func retransmission(_ sequence: Int, ssrc: UInt32 = 3) -> [UInt8] {
        report + [0x91, 204, 0, 53, 0, 0, 0, 9, 0x46, 0x52, 0x53, 0x32, 1, 0, 0, 200]
            + rtp(sequence, ssrc: ssrc)
    }

    /// True if `datagram` is that retransmission, from any sender.
    static func isRetransmission(_ datagram: [UInt8], of sequence: Int) -> Bool {
        datagram.dropFirst(16).elementsEqual(retransmission(sequence).dropFirst(16))
    }
}
