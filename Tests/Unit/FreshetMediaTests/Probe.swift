import Foundation
import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

/// What ffprobe and ffmpeg say about files whose tracks may change on the way.
enum Probe {
    /// The values of `entries` (such as "stream=codec_name"), one line for each section.
    static func lines(_ path: String, _ entries: String, streams: String? = nil) throws -> [String] {
        let selection = streams.map { ["-select_streams", $0] } ?? []
        return try Clips.run(
            "ffprobe", ["-v", "quiet"] + selection + ["-show_entries", entries, "-of", "flat", path]
        )
        .split(separator: "\n").filter { !$0.hasPrefix("programs.") || entries.hasPrefix("program") }
        .map { $0.drop { $0 != "=" }.dropFirst().replacing("\"", with: "") }.map(String.init)
    }

    /// How many frames of `kind` ("v" or "a") can be decoded from `paths`.
    static func frameCount(_ kind: String, _ paths: [String]) throws -> Int {
        // One run lists both kinds, so that the cache has it for the other.
        try paths.flatMap { try lines($0, "frame=media_type") }.count {
            $0 == (kind == "v" ? "video" : "audio")
        }
    }

    /// How many coded frames of that kind `paths` have. FFmpeg 8.1 decodes one fewer where Matroska marks priming.
    static func packetCount(_ kind: String, _ paths: [String]) throws -> Int {
        try paths.flatMap { try lines($0, "packet=pts_time", streams: kind) }.count { Double($0) != nil }
    }

    /// The steps between the sorted presentation times of the stream `kind` ("v" or "a") of `path`, in seconds.
    static func steps(_ kind: String, _ path: String) throws -> [Double] {
        let times = try lines(path, "packet=pts_time", streams: kind).compactMap { Double($0) }.sorted()
        return zip(times, times.dropFirst()).map { $1 - $0 }
    }

    /// A hash of each picture in `paths`, at its own size.
    static func pictures(_ paths: [String]) throws -> [String] {
        try paths.flatMap { path in
            let arguments = "-map 0:v -noautoscale -vsync passthrough -f framemd5 -".split(separator: " ")
            return try Clips.run("ffmpeg", ["-v", "quiet", "-i", path] + arguments.map(String.init))
                .split(separator: "\n").filter { !$0.hasPrefix("#") }
                .compactMap { $0.split(separator: " ").last.map(String.init) }
        }
    }
}

/// The tables, counters and clock of a transport stream.
struct TransportFacts {
    /// Each PMT version, with its number of streams.
    var versions: [Int] = []
    var streamCounts: [Int] = []
    var continuityErrorCount = 0
    /// Each PCR, and the number of its packet.
    var references: [(packet: Int, ticks: Int64)] = []

    init(_ bytes: [UInt8]) {
        var reader = ProgramReader()
        var counters: [UInt16: UInt8] = [:]
        for offset in stride(from: 0, to: bytes.count, by: 188) {
            guard let packet = TSPacket(parsing: bytes.span.bytes, at: offset), packet.pid != 0x1FFF else {
                continue
            }
            let step: UInt8 = packet.flags.contains(.hasPayload) ? 1 : 0
            if let last = counters[packet.pid], (last + step) & 15 != packet.continuityCounter {
                continuityErrorCount += 1
            }
            counters[packet.pid] = packet.continuityCounter
            if packet.flags.contains(.hasClockReference) {
                references.append((offset / 188, packet.clockReference))
            }
            reader.take(packet, bytes: bytes.span.bytes, at: offset) { map in
                guard versions.last != Int(map.version) else { return }
                var (walk, count) = (map.streams, 0)
                while walk.next() != nil { count += 1 }
                versions.append(Int(map.version))
                streamCounts.append(count)
            }
        }
    }

    /// Steps of the PCR, in milliseconds.
    var clockSteps: [Double] {
        zip(references, references.dropFirst()).map { Double($1.ticks - $0.ticks) / 27_000 }
    }
}

/// The tags of an FLV file, to edit them as a live encoder would send them.
struct FLV {
    var header: [UInt8]
    var tags: [[UInt8]] = []

    /// The audio and video tags of the file at `path`, without end-of-sequence marks.
    init(_ path: String) throws {
        let bytes = try Clips.read(path)
        header = Array(bytes[..<13])
        var place = 13
        while place < bytes.count {
            let size = bytes[place + 1...place + 3].reduce(0) { $0 << 8 | Int($1) } + 15
            let tag = Array(bytes[place..<place + size])
            if tag[0] == 8 || (tag[0] == 9 && tag[12] != 2) { tags.append(tag) }
            place += size
        }
    }

    static func isAudio(_ tag: [UInt8]) -> Bool { tag[0] == 8 }
    static func isHeader(_ tag: [UInt8]) -> Bool { tag[12] == 0 }
    /// `tag` at the time of `other`.
    static func moved(_ tag: [UInt8], to other: [UInt8]) -> [UInt8] {
        Array(tag[..<4] + other[4..<8] + tag[8...])
    }

    var bytes: [UInt8] { header + tags.joined() }
}

extension Clips {
    /// Makes a clip of H.264 and AAC, one keyframe a second.
    func show(
        _ name: String, seconds: Double = 2, size: String = "160x120", rate: Int = 48000, _ more: String = ""
    ) throws -> String {
        try make(
            name,
            "-f lavfi -i testsrc2=s=\(size):r=25:d=\(seconds) -f lavfi -i sine=r=\(rate):d=\(seconds)"
                + " \(Clips.h264) -g 25 -c:a aac -ac 2 \(more)")
    }

    /// Writes what `options` give as a transport stream, and returns its path.
    func play(_ options: MediaInput.Options, on bench: Bench = Bench()) throws -> String {
        try write("played.ts", bench.transportStream(options))
    }

    /// Joins the files at `paths` into the file `name`.
    func join(_ name: String, _ paths: String...) throws -> String {
        try write(name, paths.flatMap(Clips.read))
    }

    /// Writes a text file.
    func write(_ name: String, text: String) throws -> String { try write(name, Array(text.utf8)) }

    /// Dates the last write of the file `name` back by `seconds`.
    func age(_ name: String, by seconds: Double) throws {
        try FileManager.default.setAttributes(
            [.modificationDate: Date(timeIntervalSinceNow: -seconds)], ofItemAtPath: path(name))
    }

    /// The files of a recording to `stem.ending`, in order.
    func recording(_ stem: String, _ ending: String) -> [String] {
        (1...9).map { path($0 == 1 ? "\(stem).\(ending)" : "\(stem)-\($0).\(ending)") }
            .filter(FileManager.default.fileExists)
    }
}
