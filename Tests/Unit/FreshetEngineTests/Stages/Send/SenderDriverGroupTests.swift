import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

@Suite struct SenderDriverGroupTests {
    @Test func `a NACK to the source of one of two groups alone is served in that group`() throws {
        let groups = try ["239.77.252.5", "239.77.252.6"].map {
            try #require(SocketAddress($0, port: freePort()))
        }
        let urls = groups.map { "rtp://\($0)?interface=lo" }
        let bench = try StreamBench(
            UDPSendStage.self, [("to", urls.joined(separator: ",")), ("history", "20s")])
        let media = try groups.map { try GroupListener($0) }
        let control = try groups.map { try GroupListener($0.with(port: $0.port + 1)) }
        for number in 0..<10 { try bench.give(number) }
        try bench.run {
            for ear in control { ear.listen() }
            return control.allSatisfy { !$0.heard.isEmpty }
        }
        // A generic NACK of packet 5 (RFC 4585 §6.2.1).
        let request: [UInt8] = [0x81, 205, 0, 3, 0, 0, 0, 9, 0, 0, 0, 2, 0, 5, 0, 0]
        let repair = rtp(5, ssrc: 3)
        let member = try Hand("127.0.0.1", freePort())
        for (told, ear) in zip(control, media) {
            let source = try #require(told.heard.first).sender
            let error = member.socket.send(request.span.bytes, to: source)
            #expect(error == nil)
            try bench.run {
                ear.listen()
                return ear.heard.contains { $0.bytes == repair }
            }
        }
    }

    @Test func `a retransmission uses the media port only for a requester that listens nowhere else`() throws
    {
        let group = try #require(SocketAddress("239.77.252.8", port: freePort()))
        let bench = try StreamBench(
            UDPSendStage.self, [("to", "rtp://\(group)?interface=lo"), ("history", "20s")])
        let (media, control) = (try GroupListener(group), try GroupListener(group.with(port: group.port + 1)))
        let member = try Hand(group.host, group.port + 1)
        func run(until condition: () -> Bool) throws {
            try bench.run {
                control.listen()
                media.listen()
                return condition()
            }
        }
        func notices() -> Int { bench.events.count { "\($0)".contains("only on the media port") } }
        for number in 0..<10 { try bench.give(number) }
        try run { media.heard.count == 10 }
        member.send(GroupVectors.request(5, isMarked: true))
        try run { control.heard.contains { GroupVectors.isRetransmission($0.bytes, of: 5) } }
        #expect(media.heard.map(\.bytes) == (0..<10).map { rtp($0) } && notices() == 0)
        // Receivers know the source's retransmissions from a neighbour's by the address that they come from.
        let answer = control.heard.first { GroupVectors.isRetransmission($0.bytes, of: 5) }
        #expect(answer?.sender == media.heard[0].sender)
        for sequence in [5, 6] as [UInt8] { member.send(GroupVectors.request(sequence, isMarked: false)) }
        try run { media.heard.count == 12 }
        #expect(media.heard.suffix(2).map(\.bytes) == [rtp(5, ssrc: 3), rtp(6, ssrc: 3)] && notices() == 1)
    }
}
