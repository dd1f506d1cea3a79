import Foundation
import TestSupport

/// `freshet serve` with an SRT port, and callers of that port.
struct SRTService {
    let served: Served
    let place = Place.local()

    var scratch: Scratch { served.scratch }

    /// Starts it with further `options` of `publish`, and with `channels`.
    init(options: String = "", channels: String, in scratch: Scratch) async throws {
        served = try await Served(SRTService.members(place.port, options, channels), in: scratch)
    }

    private static func members(_ port: Int, _ options: String, _ channels: String) -> String {
        "publish: { srt: \(port), \(options) }, channels: { \(channels) }"
    }

    /// A channel that takes publishers with the key `key-NAME`, and records to `NAME.ts`.
    static func channel(_ name: String, in scratch: Scratch, _ more: String = "") -> String {
        "\(name): { source: 'publish', 'publish-key': 'key-\(name)', record: '\(scratch.file(name + ".ts"))', \(more) },"
    }

    func reload(options: String = "", channels: String) async throws {
        try await served.reload(SRTService.members(place.port, options, channels), until: "reloaded")
    }

    /// The URL of a caller with the stream ID `id`.
    func url(_ id: String, _ more: String = "") -> String {
        "srt://\(place.host):\(place.port)?streamid=\(id)&linger=5\(more)"
    }

    /// FFmpeg, sending `seconds` of the clip to `url` in real time, and the same bytes to the file `copy`.
    func publish(to url: String, seconds: Int = 120, copy: String = "copy.ts", muxRate: Int = 1) throws
        -> Running
    {
        let format = "[f=mpegts:onfail=abort:muxrate=\(muxRate)]"
        return try Running(
            "ffmpeg",
            [
                "-nostdin", "-v", "error", "-re", "-stream_loop", "20", "-i", TestMedia.clip("clip.mp4"),
                "-t", "\(seconds)",
            ]
                + ["-map", "0", "-c", "copy", "-f", "tee", "\(format)\(url)|\(format)\(scratch.file(copy))"])
    }

    /// `srt-live-transmit`, reading `url` into `file`.
    func read(_ url: String, into file: String) throws -> Running {
        // As its own output, the stream would be decoded as text, which takes very long.
        try Running(
            "bash",
            ["-c", "exec srt-live-transmit -q -a:no \"$0\" file://con >\"$1\"", url, scratch.file(file)])
    }

    /// Calls `url`, and returns when the caller has given up and the log has `expected`.
    func expectRefusal(_ url: String, _ expected: String) async throws {
        _ = try await run("ffprobe", ["-v", "error", url])
        try await log(has: expected)
    }

    /// Waits until the log has `text`, `count` times.
    func log(has text: String, count: Int = 1) async throws {
        try await wait(for: "'\(text)' in: \(served.process.errors)", within: 30) {
            served.process.errors.components(separatedBy: text).count > count
        }
    }

    /// Waits until `file` has `count` more bytes.
    func grows(_ file: String, by count: Int = 20_000) async throws {
        func size() -> Int {
            (try? FileManager.default.attributesOfItem(atPath: scratch.file(file)))?[.size] as? Int ?? 0
        }
        let goal = size() + count
        try await wait(for: "\(file) to grow: \(served.process.errors)", within: 30) { size() >= goal }
    }

    /// Stops it. Returns the lines of standard error that are not those of its log, and a bad exit status.
    func stop() async throws -> [Substring] {
        let outcome = try await served.process.stop()
        return outcome.errorLines.filter { !$0.contains(#/^\d{4}-\S+Z (info|warning|error) /#) }
            + (outcome.status == 0 ? [] : ["exit status \(outcome.status)"])
    }
}
