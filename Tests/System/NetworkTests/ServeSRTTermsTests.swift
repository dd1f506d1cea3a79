import Foundation
import TestSupport
import Testing

/// The addresses, latencies and packet sizes that callers of the SRT port choose.
@Suite(.timeLimit(.minutes(10)))
struct ServeSRTTermsTests {
    @Test func `the port answers at every address, also at one that comes later`() async throws {
        let scratch = try Scratch()
        let network = try await HostNetwork(
            """
            hosts server encoder
            wire server eth0 10.5.0.1/24 encoder eth0 10.5.0.9/24
            for address in 10.5.0.2/24 fd00::1/64 fd00::2/64; do device server eth0 $address; done
            device encoder eth0 fd00::9/64
            """)
        let channel = "a: { source: '\(TestMedia.clip("clip.ts"))', loop: true }"
        try "{ publish: { srt: '*:8890' }, channels: { \(channel) } }".write(
            toFile: scratch.file("s.json5"), atomically: true, encoding: .utf8)
        let service = try network.start("server", "serve", scratch.file("s.json5"))
        try await wait(for: "the service", within: 30) { service.errors.contains("serving at") }
        try await network.change("device server eth0 10.5.0.3/24")
        for host in ["10.5.0.1", "10.5.0.2", "[fd00::1]", "[fd00::2]", "10.5.0.3"] {
            let url = "srt://\(host):8890?streamid=read:a&connect_timeout=15000"
            let read = try await network.start(
                "encoder", program: ["ffprobe", "-analyzeduration", "500000", url]
            ).end()
            #expect(read.errors.contains("Video: h264"), "\(host): \(service.errors)")
        }
        #expect(try await service.stop().status == 0)
    }

    @Test func `a latency beyond the service's own and the channel's timeout loses nothing`() async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let service = try await SRTService(
                channels: SRTService.channel("a", in: scratch, "timeout: 4"), in: scratch)
            let url = service.url("publish:a:key-a", "&latency=6000000&mss=420&pkt_size=376")
            #expect(try await service.publish(to: url, seconds: 7, muxRate: 4_000_000).end().status == 0)
            try await service.log(has: "has left")
            #expect(try await service.stop() == [])
            let isWhole = scratch.bytes("a.ts") == scratch.bytes("copy.ts")
            #expect(isWhole, "\(service.served.process.errors)")
        }
    }

    @Test func `a reader with a small MSS gets whole packets, and callers beyond the limits are refused`()
        async throws
    {
        let scratch = try Scratch()
        let channels =
            "film: { source: '\(TestMedia.clip("clip.ts"))' }," + SRTService.channel("a", in: scratch)
        let service = try await SRTService(options: "'srt-latency': 1000", channels: channels, in: scratch)
        let reader = try service.read(service.url("read:film", "&mss=1000&payloadsize=940"), into: "read.ts")
        try await service.grows("read.ts", by: 150_000)
        let clip = try Data(contentsOf: URL(filePath: TestMedia.clip("clip.ts")))
        let isWhole = clip.range(of: scratch.bytes("read.ts")[1880..<150_000]) != nil
        #expect(isWhole)
        _ = try await reader.stop()
        try await service.expectRefusal(
            service.url("publish:a:key-a", "&latency=21000000"), "21000 ms; the limit is 20000 ms")
        try await service.expectRefusal(
            service.url("read:a", "&mss=200"), "its MSS of 200 holds no TS packet")
        #expect(try await service.stop() == [])
    }

    @Test func `a publisher that fills its buffer is disconnected with the reason`() async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let service = try await SRTService(channels: SRTService.channel("a", in: scratch), in: scratch)
            let publisher = try service.publish(
                to: service.url("publish:a:key-a", "&latency=20000000&pkt_size=188"), muxRate: 8_000_000)
            try await service.log(has: "its latency of 20000 ms fills the buffer")
            publisher.signal(SIGKILL)
            #expect(try await service.stop() == [])
        }
    }
}
