import Foundation
import TestSupport
import Testing

/// Senders other than Freshet, and senders that restart.
@Suite(.timeLimit(.minutes(5)))
struct SenderTests {
    /// A UDP socket that sends to a place on the loopback address.
    private final class Socket {
        private let number = socket(AF_INET, Int32(SOCK_DGRAM.rawValue), 0)
        private var address = sockaddr_in()

        init(to place: Place) {
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = UInt16(place.port).bigEndian
            address.sin_addr.s_addr = inet_addr(place.address)
        }

        deinit { close(number) }

        func send(_ bytes: [UInt8]) {
            let count = withUnsafeBytes(of: address) {
                let target = $0.baseAddress?.assumingMemoryBound(to: sockaddr.self)
                return sendto(number, bytes, bytes.count, 0, target, socklen_t($0.count))
            }
            #expect(count == bytes.count)
        }
    }

    /// The first 700 TS packets of a clip.
    private func packets() throws -> [[UInt8]] {
        let clip = [UInt8](
            try Data(contentsOf: URL(fileURLWithPath: TestMedia.clip("clip.ts"))).prefix(700 * 188))
        return (0..<700).map { Array(clip[$0 * 188..<($0 + 1) * 188]) }
    }

    private func header(_ number: Int, timestamp: Int, ssrc: UInt8 = 2) -> [UInt8] {
        [0x80, 33]
            + [number >> 8, number, 0, 0, timestamp >> 8, timestamp].map(UInt8.init(truncatingIfNeeded:))
            + [0, 0, 0, ssrc]
    }

    private func contents(_ path: String) -> [UInt8] {
        [UInt8](FileManager.default.contents(atPath: path) ?? Data())
    }

    @Test(
        "After stray packets, any format is recorded on any scheme", .rerunAfterStall,
        arguments: [
            ("udp", true, 188, 7), ("rtp", false, 188, 7), ("udp", false, 204, 7), ("rtp", true, 192, 7),
            ("udp", false, 192, 340), ("rtp", true, 188, 340), ("udp", true, 204, 40),
        ])
    func formats(scheme: String, isRTP: Bool, size: Int, perDatagram: Int) async throws {
        let (place, scratch, packets) = (Place.local(), try Scratch(), try packets())
        let output = scratch.file("out.ts")
        let recorder = try await Freshet.startReceiver(
            "record", place.url(scheme), output, listeningOn: place)
        let (stray, source) = (Socket(to: place), Socket(to: place))
        for number in 0..<3 { stray.send(header(number, timestamp: 0, ssrc: 8) + packets[9]) }
        let extra = [UInt8](repeating: 0, count: size - 188)
        let padded = packets.map { size == 192 ? extra + $0 : $0 + extra }
        for (number, start) in stride(from: 0, to: 700, by: perDatagram).enumerated() {
            let payload = padded[start..<min(700, start + perDatagram)].flatMap { $0 }
            // The numbers restart on the way.
            source.send((isRTP ? header(number % 60, timestamp: number) : []) + payload)
            // Not a suspension: waiting for a thread again could take so long that it is an outage.
            usleep(1000)
        }
        try await timing { try await wait(for: "the recording") { contents(output).count >= 700 * 188 } }
        let ended = try await recorder.stop()
        timing { #expect(contents(output) == packets.flatMap { $0 }, "\(ended)") }
        // After a stall, the stray packets may pass for a source.
        expectOnlyLoss(
            Data(([packets[9], packets[9], packets[9]] + packets).joined()), Data(contents(output)))
        timing {
            #expect(ended.errors.contains("3 stray packets"), "\(ended)")
            #expect(!ended.errorLines.contains { $0.contains("lost") }, "\(ended)")
        }
    }

    @Test("A relay sends raw UDP in order beside RTP, and its log tells of the loss")
    func relay() async throws {
        let (input, raw, scratch, packets) = (Place.local(), Place.local(), try Scratch(), try packets())
        let output = scratch.file("out.ts")
        let recorder = try await Freshet.startReceiver("record", raw.url("udp"), output, listeningOn: raw)
        let relay = try await Freshet.startReceiver(
            "relay", input.url(), "--to", raw.url("udp"), "--to", Place.local().url(), "--latency", "1s",
            listeningOn: input)
        let source = Socket(to: input)
        let order = Array(0..<30) + Array(31..<40) + [30] + Array(41..<60)
        for number in order { source.send(header(number, timestamp: number) + packets[number]) }
        try await wait(for: "a line about the loss") { relay.errors.contains("freshet: 1 packet lost") }
        try await wait(for: "the recording") { contents(output).count >= 59 * 188 }
        let ended = try await relay.stop()
        #expect(ended.errorLines.last?.contains("in all, 1 packet lost") == true, "\(ended)")
        try await recorder.stop()
        #expect(contents(output) == order.sorted().flatMap { packets[$0] })
    }

    @Test("With --stay, a group and a tree are recorded across a restart of their source", .rerunAfterStall)
    func stay() async throws {
        let (group, coordinator, scratch) = (Place.group(), Place.local(), try Scratch())
        let (input, stream) = (scratch.file("in.ts"), try packets().flatMap { $0 })
        try Data(stream).write(to: URL(fileURLWithPath: input))
        let words = [
            "send", input, "--name", "show", "--listen", "127.0.0.1:\(coordinator.port)", "--wait-viewers",
            "1", "--to",
            group.url(),
        ]
        let outputs = [scratch.file("group.ts"), scratch.file("tree.ts")]
        let member = try await Freshet.startReceiver(
            "record", group.url(), outputs[0], "--stay", listeningOn: group)
        let first = try Running(Freshet.path, words)
        try await wait(for: "the join URL") {
            first.errors.contains("freshet://") && first.errors.hasSuffix("\n")
        }
        let url = try #require(
            first.errors.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix("freshet://") })
        let viewer = try Freshet.start("record", String(url), outputs[1], "--stay")
        try await first.end()
        try await Running(Freshet.path, words).end()
        for (recorder, output) in zip([member, viewer], outputs) {
            try await timing {
                try await wait(for: "both streams in \(output)") {
                    contents(output).count >= 2 * stream.count
                }
            }
            #expect(!recorder.hasEnded)
            let ended = try await recorder.stop()
            #expect(ended.status == 0, "\(ended)")
            #expect(contents(output) == stream + stream, "\(ended)")
        }
    }
}
