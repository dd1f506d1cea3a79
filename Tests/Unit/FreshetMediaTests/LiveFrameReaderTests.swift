import CFFmpeg
import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct LiveFrameReaderTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func read(_ stream: [UInt8]) throws -> (frames: [TrackFrame], notices: [String]) {
        let bench = try LiveBench()
        var frames: [TrackFrame] = []
        bench.watch { frames.append($0) }
        try bench.play(stream)
        try bench.finish()
        return (frames, bench.notices)
    }

    private func contents(_ stream: [UInt8]) throws -> [[[UInt8]]] {
        let frames = try read(stream).frames
        return [true, false].map { isVideo in
            frames.filter { $0.track.isVideo == isVideo }.map { Array($0.sample.bytes) }
        }
    }

    enum Habit: CaseIterable {
        case stuffing, noTables, wrongChecksums, unlistedAudio, scramblingFlags, noCounters, wrongMarkers,
            strayBytes, rareClock
    }

    private func edit(_ stream: [UInt8], _ habit: Habit) -> [UInt8] {
        switch habit {
        case .stuffing: return TransportEdits.stuffingPicture(35, of: stream)
        case .noTables: return TransportEdits.removing([0, 0x11, 0x1000], from: stream)
        case .unlistedAudio: return TransportEdits.changingMap(of: stream) { $0.removeSubrange(17...) }
        case .strayBytes: return stream[..<18_800] + [1, 2, 3, 0x47] + stream[18_800...]
        case .rareClock:
            // The next PCR is in the middle of the first picture, 0.8 s after the one at its start.
            var packets = TransportEdits.packets(stream)
            let first = packets.firstIndex { TransportEdits.pid($0) == 0x100 } ?? 0
            let bytes = packets[first]
            let clock = TSPacket(parsing: bytes.span.bytes)?.clockReference ?? 0
            packets.insert(ClockReference.packet(pid: 0x100, ticks: clock + 21_600_000), at: first + 6)
            return packets.flatMap { $0 }
        default: break
        }
        return TransportEdits.packets(stream).flatMap { packet -> [UInt8] in
            var bytes = packet
            let isFrame = (0x100...0x101).contains(TransportEdits.pid(packet))
            if habit == .wrongChecksums, !isFrame { bytes[7 + Int(bytes[7])] ^= 1 }
            if habit == .scramblingFlags, isFrame { bytes[3] |= 0xC0 }
            if habit == .noCounters { bytes[3] &= 0xF0 }
            if habit == .wrongMarkers, isFrame, bytes[1] & 0x40 != 0,
                let header = TSPacket(parsing: packet.span.bytes)
            {
                bytes[header.payloadOffset + 6] = 0
                bytes[header.payloadOffset + 9] &= 0x0E
            }
            return bytes
        }
    }

    @Test(arguments: Habit.allCases) func `what FFmpeg tolerates loses no frame`(habit: Habit) throws {
        let stream = try Clips.read(clips.show("a.ts", seconds: 7))
        let (read, expected) = (try contents(edit(stream, habit)), try contents(stream))
        #expect(read[0].count == 175 && read[0] == expected[0])
        #expect(read[1] == expected[1], "\(read[1].count) of \(expected[1].count) audio frames")
    }

    /// Two programs of 16 s. The second has pictures of 64 by 64, and the PIDs 0x102 and 0x103.
    private func multiplex() throws -> [UInt8] {
        try Clips.read(
            clips.show(
                "a.ts", seconds: 16,
                "-map 0 -map 1 -map 0 -map 1 -program st=0:st=1 -program st=2:st=3 -s:v:1 64x64"))
    }

    /// The width of each run of pictures, and their number.
    private func runs(_ frames: [TrackFrame]) -> [(width: Int32, count: Int)] {
        var runs: [(width: Int32, count: Int)] = []
        for width in frames.filter(\.track.isVideo).map(\.track.parameters.pointee.width) {
            if runs.last?.width != width { runs.append((width, 0)) }
            runs[runs.count - 1].count += 1
        }
        return runs
    }

    @Test(arguments: [[0x1000, 0x100, 0x101], [0x100, 0x101], []] as [Set<UInt16>])
    func `a first program that is absent or scrambled gives way from the start`(absent: Set<UInt16>) throws {
        let stream = TransportEdits.scrambled(
            TransportEdits.removing(absent, from: try multiplex()), pids: 0x100...0x101)
        let runs = runs(try read(stream).frames)
        #expect(runs.map(\.width) == [64] && runs.map(\.count) == [400])
    }

    @Test func `another program plays while the first has stopped`() throws {
        let (frames, notices) = try read(
            TransportEdits.removing([0x100, 0x101], from: multiplex(), in: 0.1..<0.65))
        #expect(runs(frames).map(\.width) == [160, 64, 160])
        #expect(notices.count { $0.contains("is played in place of program") } == 2)
    }

    @Test func `a short pause of the first program changes nothing`() throws {
        let stream = TransportEdits.removing([0x100, 0x101], from: try multiplex(), in: 0.2..<0.4)
        #expect(runs(try read(stream).frames).map(\.width) == [160])
    }
}
