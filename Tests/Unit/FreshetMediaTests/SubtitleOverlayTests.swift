import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SubtitleOverlayTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// For each picture of `inputs` with `language` burned in: the first and last column that has ink.
    private func burn(_ language: String, _ inputs: MediaInput.Options) throws -> (
        inks: [ClosedRange<Int>?], notices: [String]
    ) {
        var options = try TranscodeOptions(.all)
        options.burnedLanguage = Language(stated: language)
        options.size = try PictureSize("320x90")
        var demuxed = MediaInput.Options(location: try clips.play(inputs))
        demuxed.isDemuxed = true
        let (path, notices) = try clips.send(demuxed, options)
        let words = "-v error -i \(path) -vsync passthrough -vf scale=160:90 -pix_fmt gray -f rawvideo -"
        let pixels = Array(try Clips.execute("ffmpeg", words.split(separator: " ").map(String.init)))
        let inks = stride(from: 0, to: pixels.count, by: 160 * 90).map { start in
            let columns = (0..<160 * 90).filter { pixels[start + $0] > 100 }.map { $0 % 160 }
            return columns.min().flatMap { first in columns.max().map { first...$0 } }
        }
        return (inks, notices)
    }

    @Test
    func
        `subtitles are scaled with the video and drawn on its right pictures, and a missing language is told`()
        throws
    {
        let film = try clips.make("a.mp4", "-f lavfi -i color=s=640x360:r=25:d=1 \(Clips.h264)")
        try clips.subrip("a.de.srt", (200, 600, "████████"))
        let inks = try burn("de", .sending(film)).inks
        #expect(inks.indices.filter { inks[$0] != nil } == Array(5..<15))
        let ink = try #require(inks[5])
        #expect(abs(ink.lowerBound + ink.upperBound - 160) < 6 && (15..<50).contains(ink.count), "\(ink)")
        let other = try burn("fr", .sending(film))
        #expect(other.inks.allSatisfy { $0 == nil })
        #expect(
            other.notices.last
                == "nothing is burned in, since the input has no video with subtitles in fre; it has ger")
    }
}
