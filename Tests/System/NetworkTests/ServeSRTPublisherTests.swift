import Foundation
import TestSupport
import Testing

/// Publishers on the service's SRT port.
@Suite(.timeLimit(.minutes(5)))
struct ServeSRTPublisherTests {
    @Test("Every byte of several publishers is recorded, whatever other callers do")
    func everyByte() async throws {
        let scratch = try Scratch()
        let channels =
            ["a", "b", "stalled", "garbage"].map { SRTService.channel($0, in: scratch) }.joined()
            + SRTService.channel("c", in: scratch, "'srt-passphrase': 'only-for-channel-c'")
        // With this latency, libsrt holds the last second of each stream when its sender closes.
        let service = try await SRTService(options: "'srt-latency': '1s'", channels: channels, in: scratch)
        let locked = service.url("publish:c:key-c", "&passphrase=only-for-channel-c")
        // srt-live-transmit does not end with its input, and sends only whole chunks of 1456 bytes.
        let transmit =
            "exec srt-live-transmit -q -a:no file://con \"$2\" "
            + "< <(ffmpeg -nostdin -v error -re -i \"$0\" -t 5 -c copy -f mpegts - "
            + "| head -c \(1456 * 188) | tee \"$1\"; echo end >&2)"
        let keyed = service.url("#!::u=ann,r=b,m=publish,s=key-b")
        let transmitter = try Running(
            "bash", ["-c", transmit, TestMedia.clip("clip.ts"), scratch.file("b.sent"), keyed])
        let publishers = [
            try service.publish(to: service.url("publish%3Aa%3Akey-a"), seconds: 5, copy: "a.sent"),
            try service.publish(to: locked, seconds: 5, copy: "c.sent"),
        ]
        let stalled = try service.publish(to: service.url("publish:stalled:key-stalled"))
        try await service.log(has: "has connected", count: 4)
        stalled.signal(SIGSTOP)
        let garbage = "exec srt-live-transmit -q -a:no file://con \"$0\" < <(seq 30000)"
        let babbler = try Running("bash", ["-c", garbage, service.url("publish:garbage:key-garbage")])
        try await service.expectRefusal(service.url("publish:a:not-the-key"), "the key is wrong")
        try await service.expectRefusal(service.url("key-a"), "its stream ID has an unknown form")
        for publisher in publishers { #expect(try await publisher.end().status == 0) }
        try await wait(for: "the end of b's input", within: 30) { transmitter.errors.contains("end\n") }
        try await service.served.channel("b") { channel in
            let statistics = channel["statistics"] as? [String: Any]
            return statistics?["bytes"] as? Int ?? 0 > scratch.bytes("b.sent").count - 1316
        }
        _ = try await (transmitter.stop(), babbler.stop())
        for name in ["a", "b", "c", "stalled"] {
            try await service.served.channel(name) {
                ($0["publish"] as? [String: Any])?["connected"] as? Bool == false
            }
        }
        stalled.signal(SIGKILL)
        #expect(try await service.stop() == [])
        for name in ["a", "b", "c"] {
            let (sent, recorded) = (scratch.bytes(name + ".sent"), scratch.bytes(name + ".ts"))
            let isWhole = sent.count > 200_000 && recorded == sent
            #expect(isWhole, "channel \(name) has \(recorded.count) of \(sent.count) bytes")
        }
        let log = service.served.process.errors
        #expect(!log.contains("key-a") && !log.contains("not-the-key") && !log.contains("only-for"))
    }

    @Test("A second publisher is refused, a dead one is replaced, and a reader stays")
    func succession() async throws {
        let scratch = try Scratch()
        let service = try await SRTService(
            options: "'srt-passphrase': 'for-all-channels'", channels: SRTService.channel("a", in: scratch),
            in: scratch)
        let url = service.url("publish:a:key-a", "&passphrase=for-all-channels")
        let reader = try service.read(service.url("read:a", "&passphrase=for-all-channels"), into: "read.ts")
        try await service.served.channel("a") { $0["clients"] as? Int == 1 }
        // A handshake that fails after its admission has reserved nothing.
        try await service.expectRefusal(
            service.url("publish:a:key-a", "&passphrase=some-other-words"), "the passphrases differ")
        try await service.expectRefusal(service.url("read:a"), "only one side has a passphrase")
        let first = try service.publish(to: url)
        try await service.grows("read.ts")
        try await service.expectRefusal(url, "is still sending")
        // Otherwise the state may still be the `waiting` from before this publisher.
        try await service.served.channel("a", is: "running")
        first.signal(SIGKILL)
        try await service.served.channel("a", is: "waiting")
        let second = try service.publish(to: url)
        try await service.log(has: "has connected", count: 2)
        try await service.grows("read.ts")
        // This one closes, and the next comes while libsrt still holds its last packets.
        _ = try await second.stop()
        _ = try await service.publish(to: url + "&latency=1500000", seconds: 1).end()
        let last = try service.publish(to: url, copy: "last.ts")
        try await service.log(has: "has connected", count: 4)
        try await service.grows("read.ts")
        #expect(!reader.hasEnded)

        try await service.reload(
            options: "'srt-passphrase': 'a-newer-passphrase'", channels: SRTService.channel("a", in: scratch))
        try await service.log(has: "was disconnected: the passphrase has changed", count: 2)
        _ = try await (reader.end(), last.end())
        #expect(try await service.stop() == [])
    }

    @Test("Packets that SRT cannot recover are counted")
    func loss() async throws {
        let scratch = try Scratch()
        let service = try await SRTService(
            options: "'srt-latency': 20", channels: SRTService.channel("a", in: scratch), in: scratch)
        let path = try await EmulatedPath(to: service.place, both: "delay=40", forward: "loss=10%", ports: 1)
        let url = "srt://127.0.0.1:\(path.entrance.port)?streamid=publish:a:key-a&latency=20000"
        let publisher = try service.publish(to: url)
        try await service.log(has: "raise srt-latency")
        try await service.served.channel("a") {
            ($0["publish"] as? [String: Any])?["lostPackets"] as? Int ?? 0 > 0
        }
        publisher.signal(SIGKILL)
        #expect(try await service.stop() == [])
    }

    @Test("One port takes IPv4 and IPv6, and a second service cannot have it")
    func families() async throws {
        let host = try await Namespace()
        let scratch = try Scratch()
        let (path, clip) = (scratch.file("service.json5"), TestMedia.clip("clip.ts"))
        let channel = SRTService.channel("a", in: scratch)
        try "{ listen: 0, publish: { srt: '*:8890' }, channels: { \(channel) } }".write(
            toFile: path, atomically: true, encoding: .utf8)
        let service = try host.start(Freshet.path, ["serve", path])
        try await wait(for: "the service: \(service.errors)", within: 30) {
            service.errors.contains("serving at")
        }
        let second = try await host.start(Freshet.path, ["serve", path]).end()
        #expect(second.status == 1 && second.errorLines.count == 1, "\(second)")
        #expect(second.errors.contains("*:8890") && second.errors.contains("another program listens there"))
        for (count, address) in zip(1..., ["[::1]", "127.0.0.1"]) {
            let url = "srt://\(address):8890?streamid=publish:a:key-a&linger=5"
            let words = [
                "-nostdin", "-v", "error", "-re", "-i", clip, "-t", "1", "-c", "copy", "-f", "mpegts", url,
            ]
            #expect(try await host.start("ffmpeg", words).end().status == 0)
            try await wait(for: "its end: \(service.errors)", within: 30) {
                service.errors.components(separatedBy: "has left").count > count
            }
            #expect(service.errors.contains("the SRT publisher at \(address):"))
        }
        #expect(try await service.stop().status == 0)
        let recordedCount = scratch.bytes("a.ts").count
        #expect(recordedCount > 100_000)
    }
}
