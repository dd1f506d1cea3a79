import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct MediaInputTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    @Test func aTransportStreamIsGivenBitForBit() throws {
        let path = try clips.make(
            "a.ts", "\(Clips.video) \(Clips.audio) \(Clips.h264) -c:a aac -shortest -muxrate 2M")
        let bench = Bench()
        let bytes = try bench.transportStream(.init(location: path))
        #expect(try bytes == Clips.read(path))
    }

    /// M2TS has a time code in front of each packet, a capture of DVB an error-correcting code behind each.
    @Test(arguments: [(4, 0), (0, 16)])
    func `of longer packets the transport stream inside is given`(_ before: Int, _ behind: Int) throws {
        let stream = try Clips.read(try clips.make("a.ts", "\(Clips.video) \(Clips.h264) -muxrate 2M"))
        var random = PRNG(seed: 9)
        var longer: [UInt8] = []
        for place in stride(from: 0, to: stream.count, by: 188) {
            for _ in 0..<before { longer.append(UInt8(truncatingIfNeeded: random.next())) }
            longer += stream[place..<place + 188]
            for _ in 0..<behind { longer.append(UInt8(truncatingIfNeeded: random.next())) }
        }
        var options = MediaInput.Options(location: try clips.write("a.m2ts", longer))
        #expect(try Bench().transportStream(options) == stream)
        options.rounds = 2
        #expect(try Bench().transportStream(options).count == 2 * stream.count)
        // A cut costs the packets around it, no more.
        longer.removeSubrange(50_000..<50_100)
        options = MediaInput.Options(location: try clips.write("b.m2ts", longer))
        let rest = try Bench().transportStream(options)
        #expect(rest.count >= stream.count - 4 * 188 && rest.suffix(100_000) == stream.suffix(100_000))
    }

    /// In a process of its own, because its folder and its standard input are those of all of it.
    @Test func `a file is opened whatever it is called, and as standard input`() async {
        await #expect(processExitsWith: .success) {
            let clips = try Clips()
            let film = try clips.make("a.mp4", "\(Clips.video) \(Clips.h264)")
            let expected = try Bench().transportStream(.init(location: film))
            try #require(chdir(clips.folder) == 0)
            for name in ["show-12:30:00.mp4", "-a.mp4", "a%20b-%d.mp4"] {
                try FileManager.default.copyItem(atPath: film, toPath: clips.path(name))
                let bytes = try Bench().transportStream(.init(location: name))
                #expect(bytes == expected, "\(name)")
            }
            let descriptor = open(film, O_RDONLY)
            try #require(dup2(descriptor, 0) == 0)
            var options = MediaInput.Options(location: "-")
            #expect(try Bench().transportStream(options) == expected)
            options.rounds = 2
            #expect(try Bench().transportStream(options).count > expected.count * 3 / 2)
        }
    }

    @Test func everyReadGivesSomethingOrIsTheLast() throws {
        // A length at which the file's last read finds everything given.
        let whole = try Clips.read(try clips.make("a.ts", "\(Clips.video) \(Clips.h264)"))
        let bytes = Array(whole.prefix(21 * 1316))
        var input = try MediaInput(.init(location: try clips.write("b.ts", bytes)))
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        var count = 0
        while try input.read(into: &batch, context: &bench.context) {
            let hasGiven = !batch.isEmpty
            #expect(hasGiven)
            while let packet = batch.popFirst() { count += packet.byteCount }
        }
        #expect(count == bytes.count)
    }

    @Test func damageAndACutEndAreGivenInTheirPlace() throws {
        let path = try clips.make("a.ts", "\(Clips.video) \(Clips.h264)")
        var data = try Clips.read(path)
        data.insert(contentsOf: (0..<1000).map { UInt8($0 & 0x3F) }, at: 188 * 20)
        data.removeLast(100)
        let damaged = try clips.write("b.ts", data)
        let bench = Bench()
        let bytes = try bench.transportStream(.init(location: damaged))
        #expect(bytes == data)
        #expect(bench.notices().count == 1)
    }

    @Test func `of a capture that begins inside a packet it is told what is no stream`() throws {
        let whole = try Clips.read(try clips.make("a.ts", "\(Clips.video) \(Clips.h264)"))
        let path = try clips.write("b.ts", Array(whole.dropFirst(100)))
        let bench = Bench()
        #expect(try bench.transportStream(.init(location: path)) == Array(whole.dropFirst(100)))
        #expect(bench.notices() == ["\(path) begins inside a packet; its first 88 bytes are no stream"])
    }

    @Test func filesThatAreNoMediaAreRefusedInOneSentence() throws {
        let bench = Bench()
        func failure(_ path: String) -> String { bench.failure(.init(location: path)) }
        #expect(failure(try clips.write("empty.mp4", [])).hasSuffix("is empty"))
        var random = PRNG(seed: 7)
        let noise = (0..<20_000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        #expect(failure(try clips.write("noise.bin", noise)).contains("is not media that FFmpeg can read"))
        let whole = try Clips.read(try clips.make("whole.mp4", "\(Clips.video) \(Clips.h264)"))
        #expect(
            failure(try clips.write("cut.mp4", Array(whole.prefix(whole.count / 2)))).contains("cut short"))
        #expect(failure(clips.path("missing.mp4")).contains("No such file"))
    }

    @Test func aFileThatIsCutShortIsPlayedUpToThere() throws {
        let path = try clips.make(
            "a.mp4", "\(Clips.video) \(Clips.audio) \(Clips.h264) -c:a aac -movflags faststart")
        let whole = try Clips.read(path)
        let cut = try clips.write("b.mp4", Array(whole.prefix(whole.count * 2 / 3)))
        let bench = Bench()
        let stream = try clips.write("b.ts", try bench.transportStream(.init(location: cut)))
        let notices = bench.notices()
        #expect(notices.count == 1 && notices[0].contains("is cut short"))
        #expect(try Contents.times(stream, 0).count > 10)
    }

    @Test func `a Matroska file that is cut short is reported`() throws {
        let path = try clips.make("a.mkv", "\(Clips.video) \(Clips.audio) \(Clips.h264) -c:a aac")
        let whole = try Clips.read(path)
        let cut = try clips.write("b.mkv", Array(whole.prefix(whole.count * 2 / 3)))
        let bench = Bench()
        _ = try bench.transportStream(.init(location: path))
        #expect(bench.notices() == [])
        _ = try bench.transportStream(.init(location: cut))
        let notices = bench.notices()
        #expect(notices.count == 1 && notices[0].contains("is cut short"), "\(notices)")
    }

    @Test func anEncryptedFileIsRefused() throws {
        let path = try clips.make(
            "secret.mp4",
            "\(Clips.video) \(Clips.h264) -encryption_scheme cenc-aes-ctr"
                + " -encryption_key 76a6c65c5ea762046bd749a2e632ccbb"
                + " -encryption_kid a7e61c373e219033c21091fa607bf3b8"
        )
        #expect(Bench().failure(.init(location: path)).contains("is encrypted"))
    }

    @Test func `frames with times that no clock shows are left out`() throws {
        let path = try clips.make("a.mp4", "\(Clips.video) \(Clips.h264) -movflags frag_keyframe+empty_moov")
        var file = try Clips.read(path)
        // The second of three fragments begins at a time with the highest of 64 bits set (ISO/IEC 14496-12, 8.8.12).
        let first = try #require(Clips.contents(of: "tfdt", in: file))
        let second = try #require(Clips.contents(of: "tfdt", in: file, from: first))
        file[second + 4] |= 0x80
        let bench = Bench()
        let bytes = try bench.transportStream(.init(location: try clips.write("b.mp4", file)))
        #expect(try Contents.times(clips.write("b.ts", bytes), 0).count == 18)
        #expect(bench.notices().contains { $0.contains("damaged") })
    }

    @Test func `a pipe that gives nothing for the timeout has broken off`() throws {
        let stream = try Clips.read(try clips.make("a.ts", "\(Clips.video) \(Clips.h264)"))
        let path = clips.path("pipe")
        try #require(mkfifo(path, 0o600) == 0)
        // Opened for both, it needs no other end, and stays open.
        let writer = try #require(FileHandle(forUpdatingAtPath: path))
        try writer.write(contentsOf: Data(stream.prefix(21 * 1316)))
        var options = MediaInput.Options(location: path)
        options.timeout = .milliseconds(200)
        var input = try MediaInput(options)
        let bench = Bench()
        var batch = PacketBatch(capacity: 64)
        let deadline = Date().addingTimeInterval(20)
        var message = ""
        do throws(StageError) {
            while Date() < deadline, try input.read(into: &batch, context: &bench.context) {
                batch.removeAll()
            }
        } catch { message = error.message }
        #expect(message == "\(path) broke off: nothing came for 200 ms")
        try writer.close()
    }
}
