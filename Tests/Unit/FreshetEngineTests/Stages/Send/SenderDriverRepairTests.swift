import FreshetCore
import FreshetNet
import FreshetWire
import Testing

@testable import FreshetEngine

/// Somebody at a port of this host who asks a source for packets.
private final class Requester {
    private let socket: UDPSocket
    @exclusivity(unchecked) private var reader = DatagramReader(capacity: 8)
    private let pool = PacketPool(slotCount: 64)
    /// Who was heard last.
    private(set) var sender: SocketAddress?
    /// What it asked the round trip with, as it came back.
    private(set) var stamps: [UInt64] = []

    /// At `port`; 0: at any.
    init(port: UInt16) throws {
        let socket = try UDPSocket(.ipv4)
        try socket.bind(SocketAddress("127.0.0.1", port: port)!, isShared: false)
        self.socket = socket
    }

    func listen() {
        while case .success(let count) = reader.receive(socket, limit: 8, pool: pool), count > 0 {
            while let packet = reader.next(pool: pool) {
                sender = reader.sender
                guard var packets = CompoundPacket(parsing: packet.bytes) else { continue }
                while let part = packets.next() {
                    if let echo = RoundTripEcho(part), echo.isResponse { stamps.append(echo.stamp) }
                }
            }
        }
    }

    /// Asks `source` for packets 0 to 59 of source 2 (VSF TR-06-1 §5.3.2.2), and for its echo (§5.2.6).
    func ask(_ source: SocketAddress, stamp: UInt8) {
        let name: [UInt8] = [0x52, 0x49, 0x53, 0x54]
        let request: [UInt8] = [0x80, 204, 0, 3, 0, 0, 0, 2] + name + [0, 0, 0, 59]
        let echo: [UInt8] = [0x82, 204, 0, 5, 0, 0, 0, 2] + name + [0, 0, 0, 0, 0, 0, 0, stamp, 0, 0, 0, 0]
        let datagram = request + echo
        let error = socket.send(datagram.span.bytes, to: source)
        #expect(error == nil)
    }
}

@Suite struct SenderDriverRepairTests {
    /// The ports of a receiver, for media and for control.
    private func receiver() throws -> (port: UInt16, media: Requester, control: Requester) {
        let port = freePort()
        return (port, try Requester(port: port), try Requester(port: port + 1))
    }

    @Test func `many ports that send NACKs for one destination cause what one does, and each has its echo`()
        throws
    {
        let (port, media, control) = try receiver()
        let bench = try StreamBench(UDPSendStage.self, [("to", "rist://127.0.0.1:\(port)?hello=0")])
        for number in 0..<60 { try bench.give(number) }
        try bench.run {
            control.listen()
            return control.sender != nil && bench.count(.packetsOut) == 60
        }
        // Nobody may ask for the same again, as it is after a round trip.
        bench.hold()
        let source = try #require(control.sender)
        let requesters = try (0..<10).map { _ in try Requester(port: 0) }
        for (index, requester) in requesters.enumerated() { requester.ask(source, stamp: UInt8(index)) }
        try bench.run {
            media.listen()
            for requester in requesters { requester.listen() }
            return requesters.allSatisfy { !$0.stamps.isEmpty }
        }
        #expect(requesters.map(\.stamps) == (0..<10).map { [UInt64($0)] })
        #expect(bench.count(.repairsOut) == 60)
    }

    @Test(arguments: [("", "", 0), ("5s", "", 60), ("", "&latency=5s", 60), ("500", "&latency=5s", 0)])
    func `packets are kept as long as receivers wait for them`(latency: String, query: String, kept: Int)
        throws
    {
        let (port, _, control) = try receiver()
        let given = latency.isEmpty ? [] : [("latency", latency)]
        let bench = try StreamBench(
            UDPSendStage.self, [("to", "rist://127.0.0.1:\(port)?hello=0\(query)")] + given)
        for number in 0..<60 { try bench.give(number) }
        try bench.run {
            control.listen()
            return control.sender != nil && bench.count(.packetsOut) == 60
        }
        bench.hold()
        bench.skip(.seconds(3))
        try bench.give(60)
        try bench.run { bench.count(.packetsOut) == 61 }
        control.ask(try #require(control.sender), stamp: 1)
        try bench.run {
            control.listen()
            return !control.stamps.isEmpty
        }
        #expect(bench.count(.repairsOut) == kept && bench.count(.requestsIn) == 1)
    }
}
