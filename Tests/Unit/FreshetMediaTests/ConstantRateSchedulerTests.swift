import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct ConstantRateSchedulerTests {
    /// For each PID, the most bytes that wait in a decoder; and whether a packet comes after its frame is due.
    private func levels(of bytes: [UInt8], rate: Int) throws -> (peaks: [UInt16: Int], hasLateFrame: Bool) {
        var waiting: [UInt16: [(due: Int64, count: Int)]] = [:]
        var peaks: [UInt16: Int] = [:]
        var clock: (place: Int, ticks: Int64)?
        var hasLateFrame = false
        for place in stride(from: 0, to: bytes.count, by: 188) {
            let parsed = TSPacket(parsing: bytes.span.bytes, at: place)
            let packet = try #require(parsed)
            var now = clock.map { $0.ticks + Int64((place - $0.place) * 8 * 27_000_000 / rate) }
            if packet.flags.contains(.hasClockReference) {
                #expect(abs(packet.clockReference - (now ?? packet.clockReference)) < 14)
                #expect(packet.clockReference - (clock?.ticks ?? packet.clockReference) <= 40 * 27_000)
                clock = (place, packet.clockReference)
                now = packet.clockReference
            }
            guard (0x100...0x101).contains(packet.pid), packet.flags.contains(.hasPayload), let now else {
                continue
            }
            if let time = PESHeader(leniently: packet, bytes: bytes.span.bytes, at: place)?.time {
                waiting[packet.pid, default: []].append((time * 300, 0))
            }
            var frames = try #require(waiting[packet.pid])
            frames[frames.count - 1].count += packet.payloadByteCount
            if frames[frames.count - 1].due < now { hasLateFrame = true }
            waiting[packet.pid] = frames
            let level = frames.filter { $0.due > now }.map(\.count).reduce(0, +)
            peaks[packet.pid] = max(peaks[packet.pid] ?? 0, level)
        }
        return (peaks, hasLateFrame)
    }

    @Test(arguments: [("mp2 -b:a 384k", 3584), ("ac3 -b:a 640k", 5696), ("aac", 3584)])
    func `every frame fits its buffer, and none is late or lost`(audio: String, size: Int) throws {
        let clips = try Clips()
        let sources =
            "-f lavfi -i testsrc2=s=160x120:d=3,noise=alls=40:allf=t -f lavfi -i anoisesrc=r=48000:d=3"
        let path = try clips.make(
            "a.mkv", "\(sources) -c:v mpeg2video -b:v 900k -maxrate 1M -bufsize 327680 -ac 2 -c:a \(audio)")
        var muxing = SampleMuxer.Options()
        muxing.muxRate = 2_500_000
        muxing.delay = .milliseconds(700)
        let stream = try Bench().transportStream(.init(location: path), muxing)
        let found = try levels(of: stream, rate: muxing.muxRate)
        #expect(try #require(found.peaks[0x100]) <= 40_960)
        #expect(try #require(found.peaks[0x101]) <= size)
        #expect(!found.hasLateFrame)
        let plain = try clips.play(.init(location: path))
        #expect(try Contents(clips.write("b.ts", stream)) == Contents(plain))
    }

    @Test(arguments: [0, 2_000_000])
    func `a new service name loses no frame`(rate: Int) throws {
        let clips = try Clips()
        let path = try clips.show("a.mp4")
        var options = SampleMuxer.Options()
        options.muxRate = rate
        options.programName = "Before"
        let muxer = try SampleMuxer(options)
        guard case .frames(let reader) = try InputOpener(.init(location: path)).open().source else {
            throw Clips.ToolFailure(text: "no frames")
        }
        var count = 0
        // The video lags, as it does behind a transcoder.
        var pictures: [FrameEvent] = []
        while let event = try reader.next() {
            if case .frame(let sample) = event, sample.track == 0 {
                pictures.append(event)
                if pictures.count > 8 { try muxer.take(pictures.removeFirst()) }
            } else {
                try muxer.take(event)
            }
            count += 1
            if count == 70 { try muxer.rename(to: "After") }
        }
        for picture in pictures { try muxer.take(picture) }
        try muxer.finish()
        #expect(muxer.notices.isEmpty, "\(muxer.notices)")
        let bytes = Array(muxer.unread)
        #expect(bytes.contains("Before".utf8) && bytes.contains("After".utf8))
        #expect(try Contents(clips.write("a.ts", bytes)) == Contents(clips.play(.init(location: path))))
    }
}
