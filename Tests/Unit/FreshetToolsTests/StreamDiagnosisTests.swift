import FreshetCore
import FreshetNet
import Testing

@testable import FreshetTools

@Suite struct StreamDiagnosisTests {
    private static let sender = SocketAddress("10.2.0.1", port: 0)!

    /// A host with two interfaces that has joined on `eth0` and got nothing.
    private func observations(_ url: String = "rtp://239.1.1.1:5004") throws -> StreamObservations {
        var seen = StreamObservations(url: try StreamURL(url))
        seen.interfaces = [.init(name: "eth0"), .init(name: "eth1.7")]
        seen.chosen = "eth0"
        seen.duration = .seconds(4)
        seen.hasCapture = true
        return seen
    }

    private func flow(on interface: String, port: UInt16 = 5004, count: Int = 500, isDelivered: Bool = false)
        -> StreamObservations.Flow
    {
        .init(
            interface: interface, source: Self.sender, port: port, packetCount: count,
            isDelivered: isDelivered)
    }

    /// 100 packets, 10 ms apart, whose numbers wrap.
    private func stream(
        port: UInt16 = 4000, ssrc: UInt32 = 8, from start: Int64 = 0, count: Int64 = 100,
        skipping skipped: Int64? = nil
    ) -> SenderTally {
        var tally = SenderTally(Self.sender.with(port: port), ssrc: ssrc)
        for index in 0..<count where index != skipped {
            let arrival = Instant.zero + .milliseconds(start + 10 * index)
            tally.note(byteCount: 1328, sequence: 65_500 &+ UInt16(index), at: arrival)
        }
        return tally
    }

    private func wrong(_ seen: StreamObservations) -> [Finding] {
        StreamDiagnosis(seen).findings.filter { $0.severity != .ok }
    }

    private func causes(_ seen: StreamObservations) -> [Finding.Cause] { wrong(seen).compactMap(\.cause) }

    @Test func `a stream that arrives whole has nothing wrong, whatever comes elsewhere`() throws {
        var seen = try observations()
        seen.senders = [stream()]
        seen.flows = [flow(on: "eth0"), flow(on: "eth1.7")]
        seen.bufferByteCount = 212_992
        #expect(causes(seen) == [])
    }

    @Test(arguments: [8, 9] as [UInt32])
    func `an echo is told from its original, which may have an odd SSRC`(ssrc: UInt32) throws {
        var seen = try observations()
        seen.senders = [stream(port: 4002, from: 1), stream(ssrc: ssrc)]
        #expect(causes(seen) == [.echo] && wrong(seen)[0].text.hasPrefix("10.2.0.1:4002 sends an echo"))
    }

    @Test(arguments: [true, false])
    func `the peak stands beside the mean, and loss is blamed on bursts only if it falls in them`(
        isInBursts: Bool
    )
        throws
    {
        var tally = SenderTally(Self.sender, ssrc: 8)
        for index in Int64(0)..<400 {
            // Each second, 50 packets are sent in 25 ms and arrive in 100, and 50 more follow evenly.
            let place = index % 100
            let sent = index / 100 * 1_000_000 + (place < 50 ? place * 500 : 100_000 + (place - 50) * 18_000)
            let arrival = place < 50 ? sent + place * 1500 : sent
            if (isInBursts ? 30..<50 : 70..<73).contains(place) { continue }
            tally.note(
                byteCount: 1250, sequence: UInt16(index), timestamp: UInt32(sent * 9 / 100),
                at: .zero + .microseconds(arrival))
        }
        var seen = try observations()
        seen.senders = [tally]
        #expect(causes(seen) == [isInBursts ? .bursts : .loss])
        let peak = "peak of \(isInBursts ? 3200 : 5000) "
        #expect(StreamDiagnosis(seen).findings.contains { $0.text.contains(peak) })
    }

    @Test func `a second sender is a problem, and a restart or a neighbour's retransmissions are not`() throws
    {
        var seen = try observations()
        seen.senders = [stream(), stream(port: 4002, ssrc: 20)]
        #expect(causes(seen) == [.twoSenders])
        for other in [stream(port: 4002, ssrc: 20, from: 1000), stream(port: 4002, ssrc: 9, count: 20)] {
            seen.senders = [stream(), other]
            #expect(causes(seen) == [])
        }
    }

    @Test func `a small buffer, fragments, loss and a stop are warnings`() throws {
        var seen = try observations()
        seen.senders = [stream(skipping: 50)]
        seen.bufferByteCount = 8192
        seen.interfaces[0].mtu = 1280
        seen.finalSilence = .seconds(3)
        let found = wrong(seen)
        #expect(
            found.map(\.cause) == [.buffer, .mtu, .loss, .silence]
                && found.allSatisfy { $0.severity == .warning })
        #expect(
            found.map(\.remedy).prefix(2) == [
                "run: sysctl -w net.core.rmem_max=4194304", "send with --ts-packets 6, or raise the MTU",
            ])
    }

    @Test func `a missing querier is named once a query was due, or when nothing comes`() throws {
        var seen = try observations()
        #expect(causes(seen) == [.silence, .ttl, .noQuerier])
        seen.senders = [stream()]
        seen.duration = .seconds(130)
        #expect(causes(seen) == [.noQuerier])
        seen.queriers["eth0"] = Self.sender
        #expect(causes(seen) == [])
    }

    @Test func `several faults at once are all named, with a URL that corrects them`() throws {
        var seen = try observations("rtp://232.1.1.1:5004?source=10.2.0.9")
        seen.flows = [flow(on: "eth1.7")]
        seen.interfaces[1].reversePathFilter = 1
        seen.routes[Self.sender] = .init(interface: "eth0")
        let found = wrong(seen)
        try #require(found.map(\.cause) == [.wrongInterface, .wrongSource, .reversePathFilter])
        #expect(found[0].remedy == "use 'rtp://232.1.1.1:5004?interface=eth1.7&source=10.2.0.1'")
        #expect(found[2].remedy?.hasSuffix("net.ipv4.conf.eth1/7.rp_filter=0") == true)
    }

    @Test(arguments: [
        (0, "eth1.7", false), (1, "eth0", false), (1, "eth1.7", true), (2, "eth1.7", false), (2, nil, true),
    ])
    func `the reverse-path filter is blamed only where it would drop`(mode: Int, back: String?, drops: Bool)
        throws
    {
        var seen = try observations()
        seen.flows = [flow(on: "eth0")]
        seen.interfaces[0].reversePathFilter = mode
        seen.routes[Self.sender] = back.map { .init(interface: $0) }
        #expect(causes(seen) == [drops ? .reversePathFilter : .firewall])
    }

    @Test func `without a capture the kernel's counters decide`() throws {
        var seen = try observations()
        seen.hasCapture = false
        #expect(causes(seen) == [.silence, .ttl, .unprivileged])
        seen.drops.filteredCount = 300
        #expect(causes(seen) == [.firewall])
        seen.interfaces[0].reversePathFilter = 1
        seen.drops.reversePathCount = 300
        #expect(causes(seen) == [.reversePathFilter])
    }

    @Test(arguments: [(300, false), (420, false), (900, true)])
    func `drops that go on outside the group are not blamed on the stream`(count: Int, isStream: Bool) throws
    {
        var seen = try observations()
        seen.hasCapture = false
        seen.backgroundDrops = DropCounts(reversePathCount: 150, filteredCount: 150, duration: .seconds(2))
        seen.drops = DropCounts(reversePathCount: count, filteredCount: count, duration: .seconds(4))
        #expect(causes(seen).first == (isStream ? .firewall : .silence))
        seen.interfaces[0].reversePathFilter = 1
        #expect(causes(seen).first == (isStream ? .reversePathFilter : .silence))
    }

    @Test func `no route, an interface that is down and a missing source are named`() throws {
        var seen = try observations()
        seen.interfaces[0].isUp = false
        #expect(causes(seen).first == .interfaceDown)
        seen.chosen = nil
        seen.flows = [flow(on: "eth1.7", isDelivered: true)]
        #expect(
            causes(seen).first == .noRoute && wrong(seen).first?.remedy?.contains("interface=eth1.7") == true)
        #expect(causes(try observations("rtp://232.1.1.1:5004")).first == .wrongSource)
    }

    @Test func `the TTL matters only if the source may be behind a router`() throws {
        var seen = try observations("rtp://232.1.1.1:5004?source=10.2.0.1&ttl=1")
        seen.routes[Self.sender] = .init(interface: "eth0")
        #expect(!causes(seen).contains(.ttl))
        seen.routes[Self.sender]?.gateway = SocketAddress("10.1.0.1", port: 0)
        #expect(wrong(seen).first { $0.cause == .ttl }?.severity == .problem)
    }

    @Test func `a source-specific group without its source has no other cause`() throws {
        #expect(causes(try observations("rtp://232.1.1.1:5004")) == [.wrongSource])
    }

    @Test func `media on the next port is a wrong port, and RTCP alone is media lost on the way`() throws {
        var seen = try observations()
        seen.flows = [flow(on: "eth0", port: 5005)]
        #expect(causes(seen) == [.wrongPort])
        seen.flows = [flow(on: "eth0", port: 5005, count: 8)]
        #expect(causes(seen) == [.mtu])
    }
}
