import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// A folder for one test's clips, made by the ffmpeg program and gone afterwards.
final class Clips {
    let folder: String

    init() throws {
        var template = Array("\(FileManager.default.temporaryDirectory.path)/freshet-XXXXXX".utf8CString)
        folder = try #require(mkdtemp(&template)).withMemoryRebound(to: CChar.self, capacity: 1) {
            String(cString: $0)
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    func path(_ name: String) -> String { "\(folder)/\(name)" }

    /// Makes a clip: `arguments` are ffmpeg's, its output the file `name`.
    func make(_ name: String, _ arguments: String) throws -> String {
        let output = path(name)
        let words = "-v error -y \(arguments)".split(separator: " ").map(String.init)
        let file = URL(fileURLWithPath: output)
        guard ToolCache.isSelfContained(name) else {
            _ = try Clips.execute("ffmpeg", words + [output])
            return output
        }
        let clip = try ToolCache.result(for: ["make", file.pathExtension] + words) {
            _ = try Clips.execute("ffmpeg", words + [output])
            return try Data(contentsOf: file)
        }
        try clip.write(to: file)
        return output
    }

    /// Makes a clip of four seconds with so many sounds that its program map takes two packets.
    func makeWide(_ name: String, _ arguments: String = "") throws -> String {
        let sources = "-f lavfi -i testsrc2=s=160x120:r=25:d=4 -f lavfi -i sine=r=48000:d=4 -map 0:v"
        let sounds = String(repeating: " -map 1:a", count: 24)
        let coding = "\(Clips.h264) -c:a mp2 -b:a 32k -metadata:s:a language=deu"
        return try make(name, "\(sources)\(sounds) \(coding) \(arguments)")
    }

    /// Runs a program that only reads files, and gives what it printed; fails with what it complained of.
    static func run(_ program: String, _ arguments: [String]) throws -> String {
        let output = try ToolCache.result(for: [program] + arguments) { try execute(program, arguments) }
        return String(decoding: output, as: UTF8.self)
    }

    static func execute(_ program: String, _ arguments: [String]) throws -> Data {
        let forked = ["ffmpeg", "ffprobe"].contains(program) ? try ForkServer.run(program, arguments) : nil
        return try forked ?? spawn(program, arguments)
    }

    static func spawn(_ program: String, _ arguments: [String]) throws -> Data {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = [program] + arguments
        let output = Pipe()
        let errors = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try Data().write(to: errors)
        defer { try? FileManager.default.removeItem(at: errors) }
        process.standardOutput = output
        process.standardError = try FileHandle(forWritingTo: errors)
        process.standardInput = FileHandle.nullDevice
        // `waitUntilExit` polls, which adds up over a thousand runs.
        let exited = DispatchSemaphore(value: 0)
        process.terminationHandler = { _ in exited.signal() }
        try process.run()
        let data = output.fileHandleForReading.readDataToEndOfFile()
        exited.wait()
        guard process.terminationStatus == 0 else {
            let complaint = (try? String(contentsOf: errors, encoding: .utf8)) ?? ""
            throw ToolFailure(program, arguments, complaint)
        }
        return data
    }

    struct ToolFailure: Error { var text: String }

    /// Writes a file.
    func write(_ name: String, _ contents: [UInt8]) throws -> String {
        try Data(contents).write(to: URL(fileURLWithPath: path(name)))
        return path(name)
    }

    /// Reads a file.
    static func read(_ path: String) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: URL(fileURLWithPath: path)))
    }

    /// Where an MP4's first box called `name` at or behind `start` has its contents.
    static func contents(of name: String, in file: [UInt8], from start: Int = 0) -> Int? {
        (start..<file.count - 4).first { file[$0..<$0 + 4].elementsEqual(name.utf8) }.map { $0 + 4 }
    }

    static let video = "-f lavfi -i testsrc2=s=160x120:r=25:d=1.2"
    static let audio = "-f lavfi -i sine=f=440:r=48000:d=1.2"
    static let h264 = "-c:v libx264 -preset ultrafast -bf 2 -g 12 -pix_fmt yuv420p"
}

extension Clips.ToolFailure {
    init(_ program: String, _ arguments: [String], _ complaint: String) {
        self.init(text: "\(program) \(arguments.joined(separator: " ")): \(complaint)")
    }
}

/// What is in a file, by FFmpeg's own account.
struct Contents: Equatable {
    /// MD5 of each decoded picture, and nothing else (times are compared apart).
    var pictures: [String]
    /// MD5 of each decoded audio frame, per stream; those that an edit list hides included.
    var audio: [[String]]

    /// What is in `path`. One that `isCut` begins in the middle: decoders complain of that.
    init(_ path: String, isCut: Bool = false) throws {
        // One run for all streams, since starting FFmpeg takes longer than decoding a clip.
        let input = ["-v", isCut ? "quiet" : "error", "-flags2:a", "+skip_manual", "-i", path]
        let output = ["-map", "0:v:0?", "-map", "0:a?", "-vsync", "passthrough", "-f", "framemd5", "-"]
        let lines = try Clips.run("ffmpeg", input + output).split(whereSeparator: \.isNewline)
        let kinds = lines.filter { $0.hasPrefix("#media_type") }
        var hashes = [[String]](repeating: [], count: kinds.count)
        for line in lines where !line.hasPrefix("#") {
            let fields = line.split(separator: ",")
            let stream = try #require(Int(fields[0]))
            hashes[stream].append(fields[fields.count - 1].trimmingCharacters(in: .whitespaces))
        }
        pictures = kinds.first?.hasSuffix("video") == true ? hashes.removeFirst() : []
        audio = hashes
    }

    /// The kind of each stream: "video", "audio", …
    static func kinds(_ path: String) throws -> [String] {
        try Clips.run("ffprobe", ["-v", "error", "-show_entries", "stream=codec_type", "-of", "flat", path])
            .split(whereSeparator: \.isNewline).filter { $0.hasPrefix("streams.") }
            .compactMap { $0.split(separator: "\"").last.map(String.init) }
    }

    /// The times of all coded frames of a stream, in the order of decoding, in seconds.
    static func times(_ path: String, _ stream: Int) throws -> [(presentation: Double, decoding: Double?)] {
        // One run lists all streams, so that the cache has it for the others.
        let entries = "packet=stream_index,pts_time,dts_time"
        let output = try Clips.run("ffprobe", ["-v", "error", "-show_entries", entries, "-of", "csv", path])
        var times: [(presentation: Double, decoding: Double?)] = []
        for line in output.utf8.split(separator: UInt8(ascii: "\n")) {
            let fields = line.split(separator: UInt8(ascii: ",")).map { Substring($0) }
            guard fields.first == "packet", Int(fields[1]) == stream else { continue }
            times.append((try #require(Double(fields[2])), Double(fields[3])))
        }
        return times
    }
}

/// Runs a medium through the module's own steps, without an engine.
final class Bench {
    /// What muxers told of.
    private(set) var muxerNotices: [String] = []
    var context = StageContext(pool: PacketPool(slotCount: 512), random: PRNG(seed: 1))

    /// Everything that a medium gives as a transport stream: as it is, or muxed.
    func transportStream(
        _ options: MediaInput.Options, _ muxing: SampleMuxer.Options = SampleMuxer.Options()
    ) throws -> [UInt8] {
        var input = try MediaInput(options)
        let muxer = try SampleMuxer(muxing)
        var bytes: [UInt8] = []
        var batch = PacketBatch(capacity: 64)
        var hasMore = true
        while hasMore {
            hasMore = try input.read(into: &batch, context: &context)
            while let packet = batch.popFirst() {
                if packet.unsafeAttachment == nil {
                    bytes.append(contentsOf: packet.unsafeBytes)
                    continue
                }
                try muxer.take(packet)
                bytes.append(contentsOf: muxer.unread)
                muxer.removeFirst(muxer.unread.count)
            }
        }
        try muxer.finish()
        muxerNotices += muxer.notices
        bytes.append(contentsOf: muxer.unread)
        return bytes
    }

    /// Records `bytes` as a line of seven-packet pieces. With `stopDelay`, the recorder is stopped so long after the last.
    func record(_ bytes: [UInt8], _ options: Recorder.Options, stopDelay: Nanoseconds? = nil) throws {
        let recorder = try Recorder(options)
        var batch = PacketBatch(capacity: 64)
        var place = 0
        while place < bytes.count || !batch.isEmpty {
            while !batch.isFull, place < bytes.count, var packet = context.allocate() {
                let end = min(bytes.count, place + 1316)
                packet.append(bytes.span.bytes.extracting(place..<end))
                batch.append(packet)
                place = end
            }
            try recorder.take(&batch, context: &context)
        }
        if let stopDelay {
            context.isStopping = true
            context.now = context.now + stopDelay
        }
        while try !recorder.finish(context: &context) {}
    }

    /// Records a medium's frames as they come from it.
    func recordFrames(_ options: MediaInput.Options, _ recording: Recorder.Options) throws {
        var input = try MediaInput(options)
        let recorder = try Recorder(recording)
        var batch = PacketBatch(capacity: 64)
        var hasMore = true
        while hasMore {
            hasMore = try input.read(into: &batch, context: &context)
            try recorder.take(&batch, context: &context)
        }
        while try !recorder.finish(context: &context) {}
    }

    /// The message of the failure that opening and reading `options` ends with; "" when it does not fail.
    func failure(_ options: MediaInput.Options) -> String {
        do {
            _ = try transportStream(options)
            return ""
        } catch {
            let failure = error as? StageError
            #expect(failure?.kind == .failure)
            return failure?.message ?? "\(error)"
        }
    }

    func notices() -> [String] {
        var notices: [String] = []
        while let event = context.events.popFirst() {
            if case .notice(let text) = event { notices.append(text) }
        }
        return notices
    }
}

extension Recorder.Options {
    /// A recording to `path` that re-encodes nothing.
    static func copying(to path: String) -> Recorder.Options {
        var options = Recorder.Options(path: path)
        options.transcoding = .off
        return options
    }
}

extension Clips {
    /// What a sender makes of `options`, and what it tells.
    func send(_ options: MediaInput.Options, _ transcoding: TranscodeOptions = .auto) throws -> (
        path: String, notices: [String]
    ) {
        var options = options
        options.fillsTracks = transcoding.mode != .off
        guard case .frames(let reader) = try InputOpener(options).open().source else {
            throw Clips.ToolFailure(text: "no frames")
        }
        let muxer = try SampleMuxer(.init())
        let writer = ClosureWriter(finish: muxer.finish) { event throws(StageError) in try muxer.take(event) }
        try Transcoder(transcoding, for: .transportStream, into: writer).takeAll(of: reader)
        return (try write("sent.ts", Array(muxer.unread)), muxer.notices)
    }

    /// The same for a list of `paths`.
    func send(_ paths: [String], _ transcoding: TranscodeOptions = .auto) throws -> (
        path: String, notices: [String]
    ) {
        var options = MediaInput.Options(location: paths[0])
        options.furtherLocations = Array(paths.dropFirst())
        return try send(options, transcoding)
    }
}

extension Probe {
    /// The `entry` of each frame of `streams`, with each run of equal values once.
    static func runs(_ path: String, _ entry: String, streams: String) throws -> [String] {
        let all = try lines(path, "frame=\(entry)", streams: streams)
        return all.indices.filter { $0 == 0 || all[$0] != all[$0 - 1] }.map { all[$0] }
    }
}
