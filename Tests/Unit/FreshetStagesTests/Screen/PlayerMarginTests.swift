import FreshetCore
import FreshetStages
import Testing

@Suite struct PlayerMarginTests {
    private var format = ProgramFormat()
    private var margin = PlayerMargin()
    private var clock = ScreenClock()
    private var time: Int64 = 0

    /// Gives the tables of a program with video of `videoType` on PID 256, and AAC on 257. Returns true for other tracks.
    @discardableResult
    private mutating func announce(videoType: UInt8 = 0x1B, version: UInt8 = 0) -> Bool {
        var stream = Multiplex()
        stream.table(0, Multiplex.association([(1, 0x1000)]))
        let body: [UInt8] = [0xE1, 0, 0xF0, 0, videoType, 0xE1, 0, 0xF0, 0, 0x0F, 0xE1, 1, 0xF0, 0]
        stream.table(0x1000, Multiplex.section(2, id: 1, version: version, body))
        let bytes = Array(stream.packets.joined())
        return format.take(bytes.span.bytes)
    }

    /// Plays frames and audio PES packets at these intervals in milliseconds, 100 ms ahead of their times, less `lateness`
    /// for the audio. Returns the margin in milliseconds.
    private mutating func play(seconds: Int64, frames: Int64 = 40, audio: Int64 = 60, lateness: Int64 = 0)
        -> Int64
    {
        for _ in 0..<seconds * 50 {
            time += 20
            var stream = MadeStream(seed: 1)
            stream.reference(pid: 256, ticks: 27_000 * time)
            if time % frames == 0 { stream.unit(pid: 256, streamID: 0xE0, pts: 90 * (time + 100)) }
            if time % audio == 0 { stream.unit(pid: 257, streamID: 0xC0, pts: 90 * (time + 100 - lateness)) }
            let bytes = stream.bytes
            margin.take(bytes.span.bytes, format: format, clock: clock)
            _ = clock.take(bytes.span.bytes, at: milliseconds(time))
        }
        return margin.value.count / 1_000_000
    }

    @Test(arguments: [
        (40, 60, 0, 200), (100, 60, 0, 600), (500, 60, 0, 3000), (40, 360, 400, 800), (2000, 60, 0, 200),
    ])
    mutating func `the margin covers what the stream needs`(
        frames: Int64, audio: Int64, lateness: Int64, expected: Int64
    ) {
        announce()
        let found = play(seconds: 20, frames: frames, audio: audio, lateness: lateness)
        #expect(found == expected)
    }

    @Test mutating func `a single event does not count, and a need is forgotten after a minute`() {
        announce()
        let phases: [(Int64, Int64)] = [(5, 0), (1, 900), (70, 0), (5, 900), (50, 0), (10, 0)]
        let margins = phases.map { play(seconds: $0, lateness: $1) }
        #expect(margins == [200, 200, 200, 1000, 1000, 200])
    }

    @Test mutating func `only other tracks are a change of format`() {
        let changes = [announce(), announce(version: 1), announce(videoType: 0x24, version: 2)]
        #expect(changes == [false, false, true])
    }
}
