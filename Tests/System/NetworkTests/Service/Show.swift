import Foundation
import TestSupport
import Testing

@testable import FreshetService

/// A service whose one channel has a viewer on each kind of output. Its settings are JSON5, with `$names` for places.
final class Show {
    enum Source: CaseIterable { case publisher, group, tree, server, file }

    private let scratch: Scratch
    private let keys: StreamKeys
    private var places: [String: String] = [:]
    private var settings = [
        "to": "'$sink'", "record": "'$dir/rec/%05d.ts'", "tree": "'show'", "listen": "'$listen'",
        "interface": "'lo'",
    ]
    private var served: Served?
    private var upstream: Served?
    private var encoder: Running?
    private var httpViewers: [ChannelPart: Running] = [:]
    private var member: Running?
    private var receiver: Running?

    init(_ source: Source) async throws {
        scratch = try Scratch()
        keys = try await StreamKeys()
        let clip = scratch.file("clip.mp4")
        let words =
            "-v error -f lavfi -i testsrc2=s=160x96:r=10:d=20 -f lavfi -i sine=d=20 -preset ultrafast -g 5"
        try #require(
            try await run("ffmpeg", words.split(separator: " ").map(String.init) + [clip]).status == 0)
        let sink = Place.local()
        places = [
            "dir": scratch.path, "clip": clip, "sink": sink.url(), "key": keys.key, "secret": keys.secret,
        ]
        for name in ["listen", "rtmp", "srt", "upstream", "tcp1", "tcp2"] {
            places[name] = "127.0.0.1:\(Place.local().port)"
        }
        places["group"] = Place.group().url()
        places["other"] = Place.local().url()
        places["ca"] = try await TestCertificate("ca", in: scratch).authority
        try "fixed".write(toFile: scratch.file("token"), atomically: false, encoding: .utf8)
        try await choose(source)
        receiver = try await Freshet.startReceiver(
            "record", sink.url(), scratch.file("destinations.ts"), listeningOn: sink)
        served = try await Served(file, in: scratch)
        if source == .publisher { try publish() }
        try await connectViewers()
        try await waitForPackets()
    }

    private func choose(_ source: Source) async throws {
        switch source {
        case .publisher:
            settings["source"] = "'publish'"
            settings["publish-key"] = "'first'"
            settings["renditions"] = "['48p:20k']"
        case .file:
            settings["source"] = "'$clip'"
            settings["loop"] = "true"
        case .group, .tree, .server:
            let channel =
                "{ source: '$clip', loop: true, to: '$group', tree: true, listen: '$upstream', serve: '$tcp2' }"
            let encrypted =
                "b: { source: '$clip', loop: true, tree: true, listen: '$tcp1', sign: '$key', encrypt: '$secret' }"
            let first = try await Served(
                filled("channels: { a: \(channel), \(source == .tree ? encrypted : "") }"), in: Scratch())
            if source == .tree {
                places["encrypted"] = try await first.channel("b", is: "running")["join"] as? String
            }
            let join = try await first.channel("a", is: "running")["join"] as? String ?? ""
            upstream = first
            settings["source"] =
                "'\(source == .group ? "$group" : source == .tree ? join : first.url("/a/stream.ts"))'"
            if source != .server { settings["latency"] = "500" }
        }
    }

    private func filled(_ text: String) -> String {
        places.reduce(text) { $0.replacing("$" + $1.key, with: $1.value) }
    }

    private var file: String {
        let members = settings.sorted(by: <).map { "'\($0)': \($1)" }.joined(separator: ", ")
        return filled(
            "api: { token: 'api' }, publish: { rtmp: '$rtmp', srt: '$srt' }, channels: { a: { \(members) } }")
    }

    private func publish() throws {
        let key = settings["publish-key"]?.filter(\.isLetter) ?? ""
        let words = filled("-v error -re -stream_loop 40 -i $clip -c copy -f flv rtmp://$rtmp/a/\(key)")
        encoder = try Running("ffmpeg", words.split(separator: " ").map(String.init))
    }

    /// The parts that the channel has now, and whose viewers can read it.
    private var watched: Set<ChannelPart> {
        let isClear = settings["encrypt"] == nil
        let present: [ChannelPart: Bool] = [
            .http: settings["http"] != "false",
            .renditions: settings["renditions"] != nil && settings["http"] != "false",
            .recording: settings["record"] != nil, .destinations: settings["to"] != nil && isClear,
            .tree: settings["tree"] ?? settings["name"] != nil && isClear,
        ]
        return Set(present.filter(\.value).keys)
    }

    /// Gives a viewer to each output that has none.
    private func connectViewers() async throws {
        let served = try #require(served)
        for (part, path) in [(ChannelPart.http, "/a/stream.ts"), (.renditions, "/a/48p/stream.ts")]
        where watched.contains(part) && httpViewers[part] == nil {
            try? FileManager.default.removeItem(atPath: scratch.file("\(part).ts"))
            httpViewers[part] = try Running(
                "curl",
                [
                    "-sfN", "-m", "900", "--retry", "9", "--retry-all-errors", "-o",
                    scratch.file("\(part).ts"), served.url(path + "?token=api"),
                ])
        }
        guard watched.contains(.tree), member == nil else { return }
        let port = filled(settings["listen"] ?? "").filter { $0 != "'" }
        let join =
            try await served.channel("a?token=api") { ($0["join"] as? String)?.contains(port) == true }[
                "join"] as? String
        try? FileManager.default.removeItem(atPath: scratch.file("tree.ts"))
        member = try Freshet.start(
            "record", (join?.prefix { $0 != "&" } ?? "") + "&token=fixed", scratch.file("tree.ts"),
            "--multicast", "off")
    }

    private func files(of part: ChannelPart) -> [String] {
        guard part == .recording else { return ["\(part).ts"] }
        return ((try? FileManager.default.contentsOfDirectory(atPath: scratch.file("rec"))) ?? []).sorted()
            .filter { $0.hasSuffix(".ts") }.map { "rec/" + $0 }
    }

    private func size(of part: ChannelPart) -> Int {
        files(of: part).reduce(0) { $0 + fileSize(scratch.file($1)) }
    }

    /// Returns when each viewer has received more than a second of the stream, which is more than its buffers held.
    private func waitForPackets() async throws {
        for (part, size) in watched.map({ ($0, size(of: $0)) }) {
            let wanted = size + (part == .renditions ? 15_000 : 35_000)
            try await wait(
                for: "\(part) with \(file): \(served?.process.errors.suffix(1500) ?? "")", within: 40
            ) { self.size(of: part) > wanted }
        }
    }

    /// Reloads with `changes`, in which "" removes a setting. All viewers must go on, and those of other parts than the
    /// `interrupted` must lose no packet.
    func change(_ changes: [String: String], interrupted: Set<ChannelPart>) async throws {
        let served = try #require(served)
        let before = Dictionary(uniqueKeysWithValues: watched.map { ($0, size(of: $0)) })
        let recordings = files(of: .recording)
        let logged = served.process.errors.count
        for (name, value) in changes { settings[name] = value.isEmpty ? nil : value }
        try await served.reload(file, until: "serving at")
        var news: Substring { served.process.errors.dropFirst(logged) }
        try await wait(for: "the reload of \(changes)", within: 30) { news.contains("reloaded") }
        try #require(!news.contains("not reloaded"), "\(changes): \(news)")
        if changes["publish-key"] != nil {
            _ = try await encoder?.end()
            try publish()
        }
        for part in [ChannelPart.http, .renditions] where !watched.contains(part) {
            try await httpViewers.removeValue(forKey: part)?.stop()
        }
        if !watched.contains(.destinations) { try await receiver.take()?.stop() }
        if !watched.contains(.tree) || changes["listen"] != nil { try await member.take()?.stop() }
        try await connectViewers()
        try await waitForPackets()
        for process in httpViewers.values + [encoder, member, receiver].compactMap({ $0 }) {
            try #require(!process.hasEnded, "\(changes) has ended \(process.command): \(process.errors)")
        }
        if interrupted.contains(.source) { return try await waitForPackets() }
        #expect(!news.contains("] started") && !news.contains("has failed"), "\(changes): \(news)")
        #expect(interrupted.contains(.recording) || files(of: .recording) == recordings, "\(changes)")
        for (part, start) in before where !interrupted.contains(part) {
            let bytes = files(of: part).flatMap(scratch.bytes).dropFirst((start / 188 - 20) * 188)
            #expect(Show.isContinuous(bytes), "\(changes) has cost \(part) packets: \(news)")
        }
    }

    func end() async throws { #expect(try await served?.process.stop(within: 30).status == 0) }

    private static func isContinuous(_ bytes: ArraySlice<UInt8>) -> Bool {
        var counters: [Int: UInt8] = [:]
        return stride(from: bytes.startIndex, through: bytes.endIndex - 188, by: 188).allSatisfy { start in
            let pid = Int(bytes[start + 1] & 0x1F) << 8 | Int(bytes[start + 2])
            guard bytes[start + 3] & 0x10 != 0, pid != 0x1FFF else { return true }
            let counter = bytes[start + 3] & 15
            return counters.updateValue(counter, forKey: pid).map { ($0 + 1) & 15 == counter } ?? true
        }
    }
}
