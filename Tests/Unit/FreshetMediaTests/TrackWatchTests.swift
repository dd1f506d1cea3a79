import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct TrackWatchTests {
    private let watch = TrackWatch()

    /// A TS packet that begins a PES packet of `stream`.
    private func packet(of stream: UInt8) -> [UInt8] {
        [0x47, 0x41, 0, 0x10, 0, 0, 1, stream, 0, 0, 0x80, 0, 0] + [UInt8](repeating: 0, count: 175)
    }

    /// Plays one connection, with a packet of each of `streams` a second. Returns the report and its second.
    private func play(step: Int64 = 1, _ streams: (Int64) -> [UInt8]) -> String? {
        watch.begin(isTransportStream: true)
        for second in Int64(0)..<2000 {
            let bytes = streams(second).flatMap(packet)
            watch.take(packets: bytes.span.bytes, now: Instant(nanoseconds: second * step * 1_000_000_000))
            if let report = watch.takeStop() { return "\(second): \(report)" }
        }
        return nil
    }

    @Test func `a track that stops is reported later each time, until it has lasted`() {
        #expect(play { $0 <= 20 ? [0xE0, 0xC0] : [0xC0] } == "30: no video came for 10 s")
        #expect(watch.takeStop() == nil)
        #expect(play { $0 <= 20 ? [0xE0, 0xC0] : [0xE0] } == "40: no audio came for 20 s")
        #expect(play { $0 <= 700 ? [0xE0, 0xC0] : [0xC0] } == "740: no video came for 40 s")
        #expect(play { $0 <= 20 ? [0xE0, 0xC0] : [0xC0] } == "30: no video came for 10 s")
    }

    @Test func `an absent track, a still image, subtitles and a pause of everything are not reported`() {
        #expect(play { _ in [0xC0] } == nil)
        #expect(play { $0 < 3 ? [0xE0, 0xC0] : [0xC0] } == nil)
        #expect(play { $0 < 50 ? [0xE0, 0xBD] : [0xE0] } == nil)
        #expect(play(step: 60) { $0 % 2 == 0 ? [0xE0] : [0xC0] } == nil)
    }

    @Test func `of a demuxed input, video that stops is reported and subtitles are not`() throws {
        let clips = try Clips()
        let text = try clips.write("a.srt", text: "1\n00:00:00,000 --> 00:00:01,000\nA\n")
        let path = try clips.make("a.mkv", "-f lavfi -i testsrc2=s=160x120:d=0.2 -i \(text) \(Clips.h264)")
        let format = try Demuxer(FFmpeg.load(), .init(url: path)).format
        try #require(format.tracks.map(\.isVideo) == [true, false])
        for going in [0, 1] {
            watch.begin(isTransportStream: false)
            watch.take(.format(format), now: .zero)
            for second in Int64(0)..<40 {
                for track in second < 20 ? [0, 1] : [going] {
                    watch.takeFrame(ofTrack: track, now: Instant(nanoseconds: second * 1_000_000_000))
                }
            }
            #expect(watch.takeStop() == (going == 0 ? nil : "no video came for 10 s"))
        }
    }
}
