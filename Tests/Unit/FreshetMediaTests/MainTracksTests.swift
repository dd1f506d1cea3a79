import CFFmpeg
import Testing

@testable import FreshetMedia

@Suite struct MainTracksTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func audio(of stream: [UInt8]) throws -> [TrackFrame] {
        let bench = try LiveBench()
        var frames: [TrackFrame] = []
        bench.watch { if $0.track.isAudio { frames.append($0) } }
        try bench.play(stream)
        try bench.finish()
        return frames
    }

    private func expectContinuous(_ frames: [TrackFrame], seconds: Int64) throws {
        let first = try #require(frames.first)
        let steps = zip(frames, frames.dropFirst()).map { $1.time - $0.time }
        #expect(steps.filter { $0 <= 0 || $0 > 2 * first.duration + 100 } == [])
        #expect(abs(steps.reduce(0, +) - seconds * 1_000_000) < 100_000)
        #expect(frames.allSatisfy { $0.track.attributes.identifier == first.track.attributes.identifier })
    }

    @Test(
        arguments: [
            ("-disposition:a:0 visual_impaired", 0x102),
            ("-c:a:0 ac3 -disposition:a:1 visual_impaired", 0x101),
            ("-metadata:s:a:0 language=qad", 0x102), ("-c:a:0 mp2 -metadata:s:a:1 language=deu", 0x101),
            ("-c:a:0 mp2", 0x102),
        ] as [(String, Int32)])
    func `the main audio is no description, and AAC only in the first language`(options: String, pid: Int32)
        throws
    {
        let clip = try clips.show("a.ts", "-map 0 -map 1 -map 1 -metadata:s:a language=eng \(options)")
        #expect(try Set(audio(of: Clips.read(clip)).map(\.track.attributes.identifier)) == [pid])
    }

    @Test(arguments: ["aac", "ac3", "mp2", "libmp3lame", "libopus", "s302m -strict -2"])
    func `a pause is filled with silence, and brings in no other track`(codec: String) throws {
        let clip = try clips.show(
            "a.ts", seconds: 10, size: "64x48",
            "-map 0 -map 1 -map 1 -c:a \(codec) -filter:a:0 aselect=not(between(t\\,1\\,8)) -pes_payload_size 0"
        )
        try expectContinuous(audio(of: Clips.read(clip)), seconds: 10)
    }

    @Test func `audio that comes only after its pause does not step back`() throws {
        let clip = try clips.show(
            "a.ts", seconds: 10, size: "64x48", "-af aselect=not(between(t\\,1\\,8)) -pes_payload_size 0")
        var packets = try TransportEdits.packets(Clips.read(clip))
        let sounds = packets.indices.filter { TransportEdits.pid(packets[$0]) == 0x101 }
        let (last, next) = try #require(zip(sounds, sounds.dropFirst()).max { $0.1 - $0.0 < $1.1 - $1.0 })
        for index in sounds.filter({ $0 <= last }).suffix(12).enumerated().map({ $1 - $0 }) {
            packets.insert(packets.remove(at: index), at: next - 1)
        }
        try expectContinuous(audio(of: Array(packets.joined())), seconds: 10)
    }

    @Test func `silence also fills a pause in which the audio has left the PMT`() throws {
        let clip = try clips.show("a.flv", seconds: 10, size: "64x48", "-af aselect=not(between(t\\,1\\,8))")
        try expectContinuous(audio(of: Bench().transportStream(.init(location: clip))), seconds: 10)
    }
}
