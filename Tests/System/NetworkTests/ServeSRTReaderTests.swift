import Foundation
import TestSupport
import Testing

/// Readers on the service's SRT port.
@Suite(.timeLimit(.minutes(5)))
struct ServeSRTReaderTests {
    @Test("Readers begin at a keyframe and get every byte to the end, beside a slow one that skips ahead")
    func readers() async throws {
        let scratch = try Scratch()
        let service = try await SRTService(
            options: "'srt-latency': 500", channels: SRTService.channel("a", in: scratch), in: scratch)
        let early = try service.read(service.url("read:a"), into: "early.ts")
        // Its buffer fills, since nothing reads its output until the file `go` is there.
        let blocked =
            "srt-live-transmit -q -loglevel:fatal -a:no \"$0\" file://con "
            + "| { for _ in {1..600}; do [ -e \"$1\" ] || sleep 0.1; done; cat >\"$1.ts\"; }"
        let slow = try Running(
            "bash", ["-c", blocked, service.url("read:a", "&rcvbuf=1000000"), scratch.file("go")])
        try await service.served.channel("a") { $0["clients"] as? Int == 2 }
        let publisher = try service.publish(
            to: service.url("publish:a:key-a"), copy: "sent.ts", muxRate: 3_000_000)
        try await service.grows("early.ts", by: 1_000_000)
        let late = try service.read(service.url("#!::r=a,m=request,s=a-token"), into: "late.ts")
        try await service.grows("early.ts", by: 1_600_000)
        try Data().write(to: URL(fileURLWithPath: scratch.file("go")))
        let channel = try await service.served.channel("a") { $0["droppedBytes"] as? Int ?? 0 > 0 }
        #expect(channel["clients"] as? Int == 3)
        try await service.grows("go.ts", by: 400_000)
        _ = try await publisher.stop()
        try await service.log(has: "has left")
        #expect(try await service.stop() == [])
        _ = try await (early.end(), late.end(), slow.end())

        let sent = scratch.bytes("sent.ts")
        for name in ["early.ts", "late.ts"] {
            let read = scratch.bytes(name)
            let (count, head) = (read.count, Array(read.prefix(3)))
            #expect(count > 500_000 && head == [0x47, 0x40, 0], "\(name) begins with a PAT")
            // The tables may be copies of earlier ones.
            let isWhole = read.dropFirst(2 * 188) == sent.suffix(max(0, read.count - 2 * 188))
            #expect(isWhole, "\(name) has \(read.count) of \(sent.count) bytes")
            let frames = try await run(
                "ffprobe",
                [
                    "-v", "error", "-select_streams", "v", "-show_entries", "packet=flags", "-of", "csv",
                    scratch.file(name),
                ])
            #expect(frames.output.hasPrefix("packet,K"))
        }
        let (lateCount, earlyCount) = (scratch.bytes("late.ts").count, scratch.bytes("early.ts").count)
        #expect(lateCount < earlyCount)
    }

    @Test("A reader starts an on-demand channel, and is limited and refused as an HTTP client is")
    func admission() async throws {
        let (keys, place) = (try await StreamKeys(), Place.local())
        let (scratch, clip) = (keys.scratch, TestMedia.clip("clip.ts"))
        let channels = """
            demand: { source: '\(clip)', loop: true, 'on-demand': '1s', clients: 1 },
            encrypted: { source: '\(place.url())', to: '\(Place.local().url())' },
            secret: { source: '\(clip)', loop: true, to: '\(Place.local().url())',
              sign: '\(keys.key)', encrypt: '\(keys.secret)' },
            \(SRTService.channel("closed", in: scratch, "http: false"))
            """
        let service = try await SRTService(channels: channels, in: scratch)
        try await service.served.channel("demand", is: "idle")
        let reader = try service.read(service.url("read:demand"), into: "read.ts")
        try await service.grows("read.ts")
        try await service.expectRefusal(service.url("read:demand"), "the limit of 1 clients is reached")
        #expect(try await service.served.request("/demand/stream.ts").status == 503)
        _ = try await reader.stop()
        let channel = try await service.served.channel("demand", is: "idle")
        #expect(channel["bytesOut"] as? Int ?? 0 >= scratch.bytes("read.ts").count)

        try await service.expectRefusal(service.url("read:closed"), "the channel has no HTTP output")
        try await service.expectRefusal(service.url("read:secret"), "its readers need an srt-passphrase")
        try await service.expectRefusal(service.url("read:nothing"), "its stream ID names no channel")
        let waiting = try service.read(service.url("read:encrypted"), into: "encrypted.ts")
        try await service.served.channel("encrypted") { $0["clients"] as? Int == 1 }
        let sender = try Freshet.start(
            "send", clip, "--loop", "--to", place.url(), "--sign", keys.key, "--encrypt", keys.secret)
        try await service.log(has: "was disconnected: the stream is encrypted")
        _ = try await run("ffprobe", ["-v", "error", service.url("read:encrypted")])
        try await service.log(has: "[encrypted] refused the SRT reader")
        _ = try await (waiting.end(), sender.stop())
        #expect(scratch.bytes("encrypted.ts").isEmpty)
        #expect(try await service.stop() == [])
    }
}
