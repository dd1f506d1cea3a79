import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct StillPictureTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func picture(_ name: String, _ source: String = "testsrc2=s=160x120") throws -> String {
        try clips.make(name, "-f lavfi -i \(source) -frames:v 1")
    }

    /// Which quarters of the first picture in `path` are bright, row by row.
    private func quarters(of path: String) throws -> [Bool] {
        let arguments =
            "-frames:v 1 -vf scale=2:2:flags=area,format=gray,lut=y=48+gt(val\\,127) -f rawvideo -"
        let levels = try Clips.run(
            "ffmpeg", ["-v", "quiet", "-i", path] + arguments.split(separator: " ").map(String.init))
        return levels.map { $0 == "1" }
    }

    @Test(arguments: ["a.jpg", "a.png", "a.webp", "a.bmp", "a.tiff"])
    func `a picture is shown for ten seconds, with silence and a keyframe each second`(name: String) throws {
        let played = try clips.play(.init(location: picture(name)))
        #expect(try Probe.lines(played, "stream=codec_name") == ["h264", "aac"])
        let keys = try Probe.lines(played, "frame=key_frame", streams: "v")
        #expect(keys == (0..<250).map { $0 % 25 == 0 ? "1" : "0" })
        #expect(try Probe.frameCount("a", [played]) == 469)
    }

    @Test(arguments: ["libx264", "libx265", "mpeg2video"])
    func `a picture has its time from the list, and the codecs of the videos behind it`(encoder: String)
        throws
    {
        _ = try picture("a.jpg")
        let video = try clips.make(
            "b.mkv", "\(Clips.video) \(Clips.audio) -c:v \(encoder) -preset ultrafast -c:a mp2")
        let played = try clips.play(
            .init(location: clips.write("a.m3u", text: "#EXTINF:1.6,A\na.jpg\nb.mkv\n#EXTINF:-1\na.jpg\n")))
        #expect(try Probe.lines(played, "stream=codec_name") == Probe.lines(video, "stream=codec_name"))
        #expect(try Probe.frameCount("v", [played]) == 40 + 30 + 250)
        #expect(try Probe.steps("v", played).allSatisfy { abs($0 - 0.04) < 0.002 })
    }

    /// By Exif 2.3, table 4: where the stored top left corner is shown.
    @Test(arguments: zip(1...8, [0, 1, 3, 2, 0, 1, 3, 2]))
    func `a photo is upright`(orientation: UInt8, corner: Int) throws {
        let stored = try Clips.read(picture("a.jpg", "color=black:s=96x64,drawbox=w=48:h=32:c=white:t=fill"))
        let exif: [UInt8] =
            Array("Exif\0\0MM".utf8) + [
                0, 42, 0, 0, 0, 8, 0, 1, 1, 0x12, 0, 3, 0, 0, 0, 1, 0, orientation, 0, 0, 0, 0, 0, 0,
            ]
        let path = try clips.write(
            "b.jpg", [0xFF, 0xD8, 0xFF, 0xE1, 0, UInt8(exif.count + 2)] + exif + stored.dropFirst(2))
        let played = try clips.play(.init(location: path))
        #expect(try Probe.lines(played, "stream=width", streams: "v") == [orientation > 4 ? "64" : "96"])
        #expect(try quarters(of: played) == (0..<4).map { $0 == corner })
    }

    @Test(arguments: [
        ("8000x6000", ["1440", "1080"]), ("4001x333", ["1920", "160"]), ("3x3", ["16", "16"]),
    ])
    func `a picture gets a size that players decode`(size: String, expected: [String]) throws {
        var options = MediaInput.Options(location: try picture("a.jpg", "color=s=16x16,scale=s=\(size)"))
        options.duration = .seconds(1)
        #expect(try Probe.lines(clips.play(options), "stream=width,height", streams: "v") == expected)
    }

    @Test func `noise does not flood the link, and what is transparent is black`() throws {
        var options = MediaInput.Options(
            location: try picture("a.png", "color=gray:s=1920x1080,noise=alls=100"))
        options.duration = .seconds(2)
        #expect(try Bench().transportStream(options).count < 1_000_000)
        let clear = try picture("b.png", "color=white@0:s=64x64,format=rgba")
        #expect(try quarters(of: clips.play(.init(location: clear))) == [false, false, false, false])
    }

    @Test func `a damaged picture is refused`() throws {
        let path = try clips.write("b.png", Array(Clips.read(picture("a.png")).prefix(30)))
        #expect(Bench().failure(.init(location: path)).hasPrefix("\(path) is a picture that is damaged"))
    }

    private static let corner = "color=black:s=96x64,drawbox=w=48:h=32:c=white:t=fill"

    @Test(arguments: ["a.png", "a.webp", "a.tiff"])
    func `other formats are upright too`(name: String) throws {
        var file = try Clips.read(picture(name, Self.corner))
        let entry: [UInt8] = [0x12, 1, 3, 0, 1, 0, 0, 0, 6, 0, 0, 0]
        let exif = Array("II*\0".utf8) + [8, 0, 0, 0, 1, 0] + entry + [0, 0, 0, 0]
        switch name {
        case "a.png":
            file.insert(
                contentsOf: [0, 0, 0, UInt8(exif.count)] + "eXIf".utf8 + exif + [0, 0, 0, 0], at: 33)
        case "a.webp": file += "EXIF".utf8 + [UInt8(exif.count), 0, 0, 0] + exif
        default:
            // FFmpeg writes the directory last. Its entries are in the order of their tags.
            let directory = Int(file[4]) | Int(file[5]) << 8
            let later = stride(from: directory + 2, to: file.count, by: 12).first {
                file[$0 + 1] > 0 && file[$0] > 0x12
            }
            file.insert(contentsOf: entry, at: try #require(later))
            file[directory] += 1
        }
        let played = try clips.play(.init(location: clips.write("b" + name, file)))
        #expect(try Probe.lines(played, "stream=width", streams: "v") == ["64"])
        #expect(try quarters(of: played) == [false, true, false, false])
    }

    @Test(arguments: ["a.heic", "a.avif"])
    func `HEIC and AVIF are shown`(name: String) throws {
        let options = name == "a.avif" ? ["--avif"] : []
        _ = try Clips.execute("heif-enc", options + [picture("a.png", Self.corner), "-o", clips.path(name)])
        let played = try clips.play(.init(location: clips.path(name)))
        #expect(try Probe.frameCount("v", [played]) == 250)
        #expect(try quarters(of: played) == [true, false, false, false])
        let cut = try clips.write("b" + name, Array(Clips.read(clips.path(name)).prefix(100)))
        #expect(Bench().failure(.init(location: cut)).hasPrefix("cannot show \(cut): "))
    }

    @Test(arguments: ["32x32", "640x480"], [1, 3])
    func `a GIF is a picture unless it is an animation`(size: String, count: Int) throws {
        let path = try clips.make(
            "a.gif", "-f lavfi -i testsrc2=s=\(size),noise=alls=60:allf=t -frames:v \(count)")
        var options = MediaInput.Options(location: path)
        options.isDemuxed = true
        #expect(try Probe.frameCount("v", [clips.send(options).path]) == (count == 1 ? 250 : count))
    }
}
