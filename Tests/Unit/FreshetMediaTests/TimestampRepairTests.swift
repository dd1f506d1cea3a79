import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct TimestampRepairTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// The presentation times of the recording of `stream`, by track, and the notices.
    private func record(_ stream: [UInt8], _ name: String) throws -> (times: [[Double]], notices: [String]) {
        let bench = Bench()
        try bench.record(stream, .init(path: clips.path(name)))
        return (
            try (0...1).map { try Contents.times(clips.path(name), $0).map(\.presentation) }, bench.notices()
        )
    }

    private func expectEqual(_ times: [[Double]], _ expected: [[Double]]) {
        for (own, other) in zip(times, expected) {
            #expect(own.elementsEqual(other) { abs($0 - $1) < 0.003 }, "\(own) \(other)")
        }
    }

    /// The offsets of the PTS and the DTS in a PES packet are 9 and 14.
    @Test(
        arguments: [(0x100, [9, 14]), (0x100, [9]), (0x100, [14]), (0x101, [9])] as [(UInt16, [Int])],
        [2, 8, -1, 3600, -3600])
    func `one wrong timestamp moves no frame`(place: (pid: UInt16, fields: [Int]), seconds: Int64) throws {
        let stream = try Clips.read(
            clips.show("a.ts", seconds: 4, "-x264-params bframes=2:b-adapt=0 -output_ts_offset 5000"))
        let damaged = TransportEdits.changingUnit(place.pid == 0x100 ? 26 : 4, on: place.pid, of: stream) {
            packet, start in
            let payload = Array(packet[start...])
            let header = PESHeader(parsing: payload.span.bytes)
            var span = packet.mutableSpan
            var bytes = span.mutableBytes
            for field in place.fields {
                guard let time = field == 9 ? header?.presentationTime : header?.decodingTime else {
                    continue
                }
                PESHeader.writeTime(
                    time + seconds * 90_000, mark: payload[field] >> 4, into: &bytes, at: start + field)
            }
        }
        try #require(damaged != stream)
        let recorded = try record(damaged, "b.mkv")
        expectEqual(recorded.times, try record(stream, "a.mkv").times)
        #expect(recorded.notices == [TimestampRepair.notice(of: "the stream")])
    }

    @Test func `one wrong timestamp of an FLV file leaves no pause`() throws {
        let path = try clips.show("a.flv", seconds: 4, "-bf 0")
        var file = try FLV(path)
        let index = try #require(file.tags.indices.dropFirst(90).first { !FLV.isAudio(file.tags[$0]) })
        file.tags[index][5] += 20
        for (source, name) in [(path, "a.mkv"), (try clips.write("b.flv", file.bytes), "b.mkv")] {
            try Bench().recordFrames(.init(location: source), .init(path: clips.path(name)))
        }
        let times = try ["a.mkv", "b.mkv"].map { try Contents.times(clips.path($0), 0).map(\.presentation) }
        expectEqual([times[1]], [times[0]])
    }

    @Test func `a real pause stays, also with B-frames`() throws {
        let path = try clips.show(
            "a.ts", seconds: 6,
            "-vf select=lt(t\\,1.1)+gt(t\\,4.2) -vsync passthrough -x264-params bframes=2:b-adapt=0")
        let recorded = try record(Clips.read(path), "a.mkv")
        let source = try Contents.times(path, 0).map(\.presentation)
        expectEqual([recorded.times[0].map { $0 - recorded.times[0][0] }], [source.map { $0 - source[0] }])
        #expect(recorded.notices.isEmpty)
    }
}
