import FreshetCore
import FreshetWire
import TestSupport
import Testing

@testable import FreshetStages

/// A stream through a packetizer and a `smooth` stage. A live one comes at its media times, and a file at once.
private struct Smoothed {
    let input: Decoded
    private(set) var output = Packetized()
    private(set) var decoded = Decoded([])
    private(set) var notices: [String] = []
    /// The longest time in milliseconds by which a datagram was given after its media time.
    private(set) var lateness = 0.0

    init(
        _ video: MadeVideo, _ arguments: [(String, String)] = [], delivery: Delivery = .stored,
        isLive: Bool? = nil,
        isRemuxed: Bool = true, pause: Nanoseconds = .zero, batch: Int = 64
    ) throws {
        input = Decoded(video.bytes)
        var configuration = TSPacketizer.Configuration()
        configuration.anchor = .reference
        configuration.firstSequence = 65_000
        configuration.timestampOffset = 77
        var packetizer = TSPacketizer(configuration)
        let made = PacketizerDrive().run(video.bytes, through: &packetizer)
        let stage = try SmoothStage(
            arguments: StageArguments(descriptor: SmoothStage.descriptor, texts: arguments))
        let bench = try StageBench(stage, batch: batch, slotByteCount: 1400)
        let start = made.infos[0].mediaTime
        var given = Packetized()
        var worst = Nanoseconds.zero
        bench.sink = { packet, now in
            worst = max(worst, now - (.zero + packet.info.mediaTime.since(start)))
            given.add(packet.share())
        }
        for (index, info) in made.infos.enumerated() {
            let payload = Array(made.bytes[Int(made.positions[index])...].prefix(1316))
            let isPaced = isLive ?? (delivery == .realTime)
            try bench.give(at: isPaced ? .zero + info.mediaTime.since(start) : .zero) { packet in
                packet.append(byteCount: 12) {
                    RTPHeader.write(
                        sequenceNumber: UInt16(truncatingIfNeeded: info.extendedSequence),
                        timestamp: info.rtpTimestamp, ssrc: 0, into: &$0)
                }
                packet.append(payload.span.bytes)
                packet.info = info
                packet.info.flags.delivery = delivery
                packet.info.isRemuxed = isRemuxed
            }
        }
        try bench.run(to: bench.context.now + pause)
        try bench.finish()
        output = given
        decoded = Decoded(given.bytes)
        notices = bench.notices()
        lateness = Double(worst.count) / 1e6
    }

    var departures: [Double] { output.infos.map { Double($0.mediaTime.ticks) / 27_000 } }

    /// The most datagrams in 100 ms after `start` milliseconds, as a multiple of the mean.
    func peak(after start: Double = 0) -> Double {
        let times = departures
        var first = 0
        var most = 0
        for (index, time) in times.enumerated() {
            while times[first] <= time - 100 { first += 1 }
            if time > times[0] + start { most = max(most, index - first + 1) }
        }
        return Double(most) / 100 * (times[times.count - 1] - times[0]) / Double(times.count)
    }

    /// How far the PCR is behind the media time, in milliseconds, at each datagram that has one.
    var delays: [Double] {
        var seen: Set<Int> = []
        return decoded.references.filter { seen.insert($0.index / 7).inserted }.map {
            Double(output.infos[$0.index / 7].mediaTime.ticks) / 27_000 - $0.time
        }
    }

    var health: HealthCounts {
        var monitor = HealthMonitor()
        for (info, position) in zip(output.infos, output.positions) {
            let bytes = Array(output.bytes[Int(position)...].prefix(1316))
            monitor.take(bytes.span.bytes, arrival: .zero + info.mediaTime.since(output.infos[0].mediaTime))
        }
        return monitor.counts
    }

    /// The frames are those of the input, and the RTP packets are one stream.
    func expectWhole(sourceLocation: SourceLocation = #_sourceLocation) {
        let isSame = [256, 257].allSatisfy { decoded.payloads($0) == input.payloads($0) }
        #expect(isSame, sourceLocation: sourceLocation)
        let isNumbered = output.infos.indices.allSatisfy {
            output.headers[$0].sequenceNumber == UInt16(truncatingIfNeeded: 65_000 + $0)
                && output.headers[$0].timestamp == 77
                    &+ UInt32(truncatingIfNeeded: output.infos[$0].mediaTime.ticks90k)
        }
        #expect(isNumbered && departures == departures.sorted(), sourceLocation: sourceLocation)
        #expect(decoded.innerStuffingCount == 0, sourceLocation: sourceLocation)
    }

    /// Nothing is late, or earlier than `lead` milliseconds, and the health checks find nothing.
    func expectValid(lead: Double, sourceLocation: SourceLocation = #_sourceLocation) {
        expectWhole(sourceLocation: sourceLocation)
        let video = decoded.leads(256)
        let audio = decoded.leads(257)
        #expect(video.lowerBound >= 0 && video.upperBound <= lead, "\(video)", sourceLocation: sourceLocation)
        #expect(audio.lowerBound >= 0, "\(audio)", sourceLocation: sourceLocation)
        #expect(decoded.referenceSteps.allSatisfy { $0 > 0 && $0 < 40.001 }, sourceLocation: sourceLocation)
        #expect(HealthIndicator.allCases.filter { health[$0] > 0 } == [], sourceLocation: sourceLocation)
    }
}

/// Keyframes that hold a second's bytes, at 1.5 Mbit/s.
private func lecture(seconds: Int = 12, _ adjust: (inout MadeVideo) -> Void = { _ in }) -> MadeVideo {
    var video = MadeVideo()
    adjust(&video)
    video.add(seconds: seconds, keyframe: 170_000, other: 3500)
    return video
}

@Suite struct SmoothStageTests {
    @Test(arguments: [1, 64])
    func `a file's keyframes are spread, with audio between them and hardly more bytes`(batch: Int) throws {
        let video = lecture()
        let smoothed = try Smoothed(video, batch: batch)
        smoothed.expectValid(lead: 840)
        #expect(smoothed.peak() < 1.7 && smoothed.decoded.leads(257).upperBound < 150)
        #expect(smoothed.output.bytes.count < video.bytes.count * 101 / 100)
        #expect(smoothed.output.infos.count { $0.flags.contains(.isKeyframe) } == 6)
        #expect(smoothed.delays.allSatisfy { abs($0 - smoothed.delays[0]) < 0.001 })
    }

    @Test func `the pictures of subtitles are spread like frames, and come in time`() throws {
        var video = MadeVideo()
        video.subtitleByteCount = 40_000
        video.add(seconds: 12, keyframe: 3500, other: 3500)
        let smoothed = try Smoothed(video)
        smoothed.expectValid(lead: 840)
        #expect(smoothed.peak() < 1.7 && smoothed.decoded.leads(258).lowerBound >= 0)
        #expect(smoothed.decoded.payloads(258) == smoothed.input.payloads(258))
    }

    @Test(arguments: TestSize.first(6, of: UInt64(1)...24))
    func `any frame sizes and any window give a valid stream of the same frames`(seed: UInt64) throws {
        var random = PRNG(seed: seed)
        var video = MadeVideo()
        let window = [40, 100, 300, 700, 1000][Int(random.below(5))]
        let delivery: Delivery = random.chance(1, in: 2) ? .stored : .realTime
        let usual = [20, 400, 6000][Int(random.below(3))]
        for _ in 0..<250 {
            let isKeyframe = random.chance(1, in: 30)
            video.addFrame(
                1 + Int(random.below(UInt64(isKeyframe ? 120_000 : usual))), isKeyframe: isKeyframe)
        }
        let smoothed = try Smoothed(
            video, [("window", "\(window)ms")], delivery: delivery, isRemuxed: seed % 3 != 0)
        smoothed.expectValid(lead: min(1000, Double(window) + 180))
    }

    @Test func `frames beyond the bytes that are held raise the rate, and are not dropped`() throws {
        var video = MadeVideo()
        video.add(seconds: 1, keyframe: 5000, other: 500)
        for size in [6_000_000, 3_000_000, 9_000_000] { video.addFrame(size) }
        video.add(seconds: 1, keyframe: 5000, other: 500)
        try Smoothed(video).expectValid(lead: 840)
    }

    @Test func `a window of 0, a bypass, audio alone and another muxer's stream pass bit for bit`() throws {
        let video = lecture()
        #expect(try Smoothed(video, [("window", "0")]).output.bytes == video.bytes)
        let bypassed = try Smoothed(video, [("bypass", "true")], isRemuxed: false)
        #expect(bypassed.output.bytes == video.bytes && bypassed.notices == [])
        let radio = lecture { $0.hasVideo = false }
        #expect(try Smoothed(radio).output.bytes == radio.bytes)
        let passed = try Smoothed(video, [("tree", "true")], isRemuxed: false)
        #expect(passed.output.bytes == video.bytes)
        #expect(passed.notices.count == 1 && passed.notices[0].contains("--smoothing"))
    }

    @Test func `an even stream gets no notice, and a multiplex is refused with one`() throws {
        var even = MadeVideo()
        even.add(seconds: 10, keyframe: 30_000, other: 20_000)
        #expect(try Smoothed(even, isRemuxed: false).notices == [])
        let multiplex = lecture(seconds: 2) { $0.programCount = 2 }
        let smoothed = try Smoothed(multiplex, [("window", "700ms")], isRemuxed: false)
        #expect(smoothed.output.bytes == multiplex.bytes && smoothed.notices.count == 1)
    }

    @Test(arguments: [1, 50])
    func `a stated window smooths another muxer's stream, however rare its PCRs`(period: Int) throws {
        let video = lecture {
            $0.lead = 700 * 27_000
            $0.referencePeriod = period
        }
        let smoothed = try Smoothed(video, [("window", "700ms")], isRemuxed: false)
        smoothed.expectValid(lead: 840)
        #expect(smoothed.peak() < 1.8)
    }

    @Test func `the tables of a pause of the video are not sent at once`() throws {
        var video = MadeVideo()
        video.add(seconds: 2, keyframe: 300, other: 300)
        video.isPaused = true
        video.add(seconds: 3, keyframe: 0, other: 0)
        video.isPaused = false
        video.add(seconds: 2, keyframe: 300, other: 300)
        let smoothed = try Smoothed(video)
        smoothed.expectWhole()
        let references = smoothed.decoded.references
        #expect(zip(references, references.dropFirst()).allSatisfy { $1.index - $0.index <= 14 })
    }

    @Test(arguments: ["1001ms", "0.7"])
    func `a window of over a second is refused, and so is one that lacks its unit`(window: String) {
        #expect(throws: StageError.self) { try Smoothed(lecture(seconds: 1), [("window", window)]) }
    }

    @Test func `a lost packet stays a continuity error`() throws {
        var video = lecture(seconds: 2)
        video.lose(pid: 256)
        video.add(seconds: 2, keyframe: 1000, other: 1000)
        video.lose(pid: 257)
        video.add(seconds: 2, keyframe: 1000, other: 1000)
        #expect(try Smoothed(video).health[.continuity] == 2)
    }

    @Test(arguments: [Delivery.stored, .realTime])
    func `no packet crosses a change of tracks, and the keyframe behind it is still spread`(
        delivery: Delivery
    ) throws {
        var video = lecture(seconds: 6)
        video.audioType = 0x03
        video.add(seconds: 6, keyframe: 170_000, other: 3500)
        let smoothed = try Smoothed(video, [("tree", "true")], delivery: delivery)
        smoothed.expectValid(lead: 880)
        let bytes = smoothed.output.bytes
        func isNewMap(_ index: Int) -> Bool {
            let start = index * 188
            return bytes[start + 1] == 0x50 && bytes[start + 22] == 3
        }
        let indices = 0..<bytes.count / 188
        let change = try #require(indices.first { isNewMap($0) })
        for (pid, count) in [(256, 150), (257, 300)] as [(UInt16, Int)] {
            let frames = smoothed.decoded.frames[pid, default: []]
            #expect(frames[count - 1].last < change && change < frames[count].first)
        }
        #expect(smoothed.peak() < 2)
    }

    @Test func `a jump of the clock is marked once, and its frames are in time`() throws {
        var video = lecture(seconds: 6)
        video.time -= 50 * 27_000_000
        video.isJump = true
        video.add(seconds: 6, keyframe: 170_000, other: 3500)
        let smoothed = try Smoothed(video, [("window", "700ms")], isRemuxed: false)
        smoothed.expectWhole()
        #expect(smoothed.output.headers.count { $0.marker } == 1)
        #expect(smoothed.decoded.referenceSteps.count { $0 < 0 } == 1)
        let later = smoothed.decoded.frames[256, default: []].dropFirst(150)
        #expect(later.allSatisfy { (0...840).contains($0.due - smoothed.decoded.times[$0.last]) })
        #expect(HealthIndicator.allCases.allSatisfy { smoothed.health[$0] == 0 })
    }

    @Test func `a live stream is delayed by up to its window, and is given in time`() throws {
        let toTree = try Smoothed(lecture(), [("tree", "true")], delivery: .realTime)
        toTree.expectValid(lead: 880)
        #expect(toTree.peak() < 1.7)
        #expect(toTree.lateness < 90)
        #expect((600...700.01).contains(toTree.delays.max() ?? 0))
        let toGroup = try Smoothed(lecture(), delivery: .realTime)
        toGroup.expectValid(lead: 280)
        #expect((90...100.01).contains(toGroup.delays.max() ?? 0))
    }

    @Test
    func `a live stream without bursts is hardly delayed, and a delay that is no longer needed shrinks`()
        throws
    {
        var video = MadeVideo()
        video.add(seconds: 6, keyframe: 1200, other: 1200)
        #expect(try Smoothed(video, [("tree", "true")], delivery: .realTime).delays.max() ?? 0 < 80)
        video.addFrame(16_000, isKeyframe: true)
        video.add(seconds: 70, keyframe: 1200, other: 1200)
        let smoothed = try Smoothed(video, [("tree", "true")], delivery: .realTime)
        smoothed.expectValid(lead: 600)
        let longest = smoothed.delays.max() ?? 0
        #expect((200...450).contains(longest) && (30...45).contains(longest - (smoothed.delays.last ?? 0)))
    }

    @Test func `the audio that the delay holds is played out when a live source pauses`() throws {
        let smoothed = try Smoothed(lecture(), [("tree", "true")], delivery: .realTime, pause: .seconds(5))
        smoothed.expectWhole()
        #expect(smoothed.lateness < 500)
    }

    @Test func `a fixed delay holds from the first PCR`() throws {
        for delay in [0, 300] {
            let smoothed = try Smoothed(
                lecture(), [("tree", "true"), ("delay", "\(delay)ms")], delivery: .realTime)
            smoothed.expectValid(lead: Double(delay) + 180)
            #expect(smoothed.delays.allSatisfy { abs($0 - Double(delay)) < 0.001 })
        }
    }

    @Test func `a live transport stream for a tree keeps its bytes until its first burst`() throws {
        var video = MadeVideo()
        video.lead = 700 * 27_000
        video.add(seconds: 6, keyframe: 12_000, other: 7000)
        let even = try Smoothed(video, [("tree", "true")], delivery: .realTime, isRemuxed: false)
        #expect(even.output.bytes == video.bytes && even.notices == [])
        video.add(seconds: 8, keyframe: 170_000, other: 3500)
        let later = try Smoothed(video, [("tree", "true")], delivery: .realTime, isRemuxed: false)
        later.expectValid(lead: 1000)
        #expect(later.output.bytes.starts(with: even.output.bytes) && later.notices.count == 1)
        #expect(later.peak(after: 6200) < 1.7)
        let first = try Smoothed(lecture(), [("tree", "true")], delivery: .realTime, isRemuxed: false)
        #expect(first.peak() < 1.7)
    }

    @Test func `a pipe is read ahead if it runs ahead, and else is live`() throws {
        let file = try Smoothed(lecture(), delivery: .pipe, isLive: false)
        file.expectValid(lead: 840)
        #expect(file.peak() < 1.7)
        let live = try Smoothed(lecture(), delivery: .pipe, isLive: true)
        live.expectValid(lead: 280)
        #expect(live.lateness < 120)
    }

    @Test func `a file that comes in real time is smoothed with the look-ahead that it has`() throws {
        let smoothed = try Smoothed(lecture(), isLive: true)
        smoothed.expectValid(lead: 840)
        #expect(smoothed.peak() < 1.7 && smoothed.lateness < 1700)
    }
}
