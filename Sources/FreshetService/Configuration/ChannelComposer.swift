import FreshetCore
import FreshetEngine
import FreshetNet

/// Makes a channel's stages of the pipelines of `record`, `watch`, `relay` and `send`, so that every option of those
/// commands is a setting of channels.
///
/// Each output is a line from the source. Lines share their stages as far as they are equal, and part at a `tee`.
struct ChannelComposer {
    /// One use of a command's pipeline.
    private struct Part {
        let command: BuiltInCommand
        /// The values that the channel gives it in any case.
        var given: [(name: String, text: String)]
        /// The headings of options that must not go here, since their stages are cut off.
        var withoutGroups: Set<String> = []
        /// Likewise, single options.
        var withoutNames: Set<String> = []

        func takes(_ name: String) -> Bool {
            command.group(of: name).map { !withoutGroups.contains($0) && !withoutNames.contains(name) }
                ?? false
        }
    }

    private static let nowhere = SourceLocation(file: "", line: 0, column: 0)
    /// How often a channel that only feeds HTTP clients reads its socket, unless its latency is short.
    private static let batch = Nanoseconds.milliseconds(20)

    /// The channel's stages.
    private(set) var stages: [StageNode] = []
    /// How late the channel's timers may be.
    private(set) var slack = Nanoseconds.zero
    private let options: ChannelOptions
    private let source: String
    /// The destinations that get RTP or UDP, and those that FFmpeg connects to.
    private let targets: [String]
    private let pushTargets: [String]

    /// Composes the stages.
    init(_ options: ChannelOptions) throws(PipelineError) {
        self.options = options
        source = options.sources.map(\.text).joined(separator: ",")
        let urls = options.destinations.map(\.text)
        pushTargets = urls.filter(URLParts.isPushed)
        targets = urls.filter { !URLParts.isPushed($0) }
        let isStream = ChannelComposer.isStream(source)
        let lines = isStream ? try linesOfStream() : try linesOfMedium()
        if lines.isEmpty { throw .usage("with http: false it needs to, record or tree") }
        stages = ChannelComposer.merge(lines, isLive: isStream)
        var count = 0
        ChannelComposer.number(&stages, &count)
    }

    /// True for a source that Freshet receives itself: RTP, RIST, UDP or a tree.
    static func isStream(_ source: String) -> Bool {
        ["rtp", "rist", "udp", "freshet"].contains(URLParts.scheme(of: source))
    }

    private func text(_ name: String) -> String? { options.others.last { $0.name == name }?.text }

    private var toTargets: [(name: String, text: String)] { targets.map { ("to", $0) } }

    /// The recording; its last stage is `record`. Without one it gives only the stages that receive.
    private var recorder: Part {
        let given = options.recording.map { (name: $0.name, text: $0.text) }
        let output = given.isEmpty ? [(name: "output", text: "none.ts")] : given
        return Part(
            command: .record, given: [("source", source)] + output, withoutNames: ["format", "streams"])
    }

    /// The recording alone, behind another command's stages.
    private var lateRecorder: Part {
        var part = recorder
        part.given[0].text = "udp://127.0.0.1:9"
        part.withoutNames = Set(BuiltInCommand.settingNames).subtracting(
            text("transcode") == "off" ? ["transcode"] : [])
        return part
    }

    /// The lines of a source that Freshet receives itself.
    private mutating func linesOfStream() throws(PipelineError) -> [[StageNode]] {
        func isOnly(in command: BuiltInCommand, not others: BuiltInCommand...) -> Bool {
            options.others.contains { setting in
                command.has(setting.name) && !others.contains { $0.has(setting.name) }
                    && command.group(of: setting.name) != "Input"
            }
        }
        let transcodes = text("transcode") == "all"
        // A new RTP stream is made for what `relay` cannot do with the source's packets.
        let sends =
            isOnly(in: .send, not: .relay, .watch, .record) || transcodes && !targets.isEmpty
            || targets.contains { URLParts.scheme(of: $0) == "freshet" }
        let replays = text("from") != nil && text("heal") == nil && options.servesHTTP
        let plays = sends || transcodes || replays || isOnly(in: .watch, not: .record, .relay)
        let relays = !sends && (!targets.isEmpty || isOnly(in: .relay, not: .record, .watch))
        var front = plays ? Part(command: .watch, given: [("source", source), ("out", "-")]) : recorder
        front.withoutGroups =
            !plays && options.recording.isEmpty && text("transcode") != "off" ? ["Transcoding"] : []
        if plays { front.withoutNames = ["ts-packets"] }
        // One part has the cache: the tree that is joined, or else the one that is fed.
        let isMember = URLParts.scheme(of: source) == "freshet"
        if sends, !isMember { front.withoutGroups.insert("Peer cache") }
        var parts = [front]
        if sends {
            parts.append(
                Part(
                    command: .send, given: [("input", "-")] + toTargets,
                    withoutGroups: isMember
                        ? ["Input", "Transcoding", "Peer cache"] : ["Input", "Transcoding"],
                    withoutNames: ["pace", "speed", "batch"]))
        } else if relays {
            parts.append(
                Part(command: .relay, given: [("source", source)] + toTargets, withoutGroups: ["Transcoding"])
            )
        }
        if plays, !options.recording.isEmpty { parts.append(lateRecorder) }
        let resolved = try resolve(parts, defaults: [("stay", "true")])
        var trunk = Array(resolved[0].dropLast())
        var lines: [[StageNode]] = []
        if sends {
            var sender = Array(resolved[1].drop { $0.name != "packetize" })
            // The jitter buffer has paced the packets, unless a stage such as `sign` gathers them again.
            if sender[1].name == "pace" {
                sender.remove(at: 1)
                sender[0].set("clock", to: "arrival")
            }
            lines = [trunk + sender]
        } else if relays {
            let known = Set(trunk[0].arguments.map(\.name) + ["give"])
            trunk[0].arguments += resolved[1][0].arguments.filter { !known.contains($0.name) }
            if resolved[1].count > 1 { lines = [[trunk[0]] + resolved[1].dropFirst()] }
        } else if !plays, options.recording.isEmpty, text("batch") == nil,
            URLParts.scheme(of: source) != "freshet"
        {
            readInBatches(&trunk[0])
        }
        return outputs(behind: trunk, recorder: resolved[plays ? resolved.count - 1 : 0]) + lines
    }

    /// Nothing behind `receiver` keeps time, so it reads many packets at once.
    private mutating func readInBatches(_ receiver: inout StageNode) {
        let latency = receiver.arguments.first { $0.name == "latency" }.flatMap {
            ParameterReader.duration($0.text)
        }
        let batch = min(ChannelComposer.batch, (latency ?? .milliseconds(100)) / 10)
        receiver.set("batch", to: "\(batch.count / 1_000_000)ms")
        slack = batch / 4
    }

    /// The lines of a source that is read like an input of `freshet send`: a file, or a URL that FFmpeg opens.
    private func linesOfMedium() throws(PipelineError) -> [[StageNode]] {
        let sends = !targets.isEmpty || text("name") != nil
        var front = Part(command: .send, given: options.sources.map { ("input", $0.text) } + toTargets)
        if !sends {
            front.given.append(("to", "udp://127.0.0.1:9"))
            front.withoutNames = Set(
                BuiltInCommand.settingNames.filter {
                    !["Input", "Transcoding", "Pacing"].contains(BuiltInCommand.send.group(of: $0))
                })
        }
        var defaults: [(name: String, text: String)] = []
        if URLParts.scheme(of: source) != nil {
            // A server that has gone silent is opened again; receivers are not told that the stream has ended.
            if !source.contains("listen") { defaults.append(("timeout", "10")) }
            if sends { defaults.append(("reconnect", "true")) }
        }
        let resolved = try resolve(
            [front] + (options.recording.isEmpty ? [] : [lateRecorder]), defaults: defaults)
        let cut = (resolved[0].firstIndex { $0.name == "packetize" } ?? 0) + 1
        let trunk = resolved[0][..<cut] + resolved[0].filter { $0.name == "pace" }
        let plain = Array(trunk) + [StageNode("depacketize", at: ChannelComposer.nowhere)]
        return outputs(behind: plain, recorder: resolved[resolved.count - 1]) + (sends ? [resolved[0]] : [])
    }

    /// The lines that take MPEG-TS from `trunk`.
    private func outputs(behind trunk: [StageNode], recorder: [StageNode]) -> [[StageNode]] {
        let sinks =
            (options.servesHTTP ? [StageNode("channel-serve", at: ChannelComposer.nowhere)] : [])
            + recorder.suffix(options.recording.isEmpty ? 0 : 1)
            + pushTargets.map { StageNode("push", ["to": $0], at: ChannelComposer.nowhere) }
        return sinks.map { trunk + [$0] }
    }

    /// The stages of each part. A setting goes to every part that accepts it; one that none accepts is an error.
    private func resolve(
        _ parts: [Part], defaults: [(name: String, text: String)]
    ) throws(PipelineError) -> [[StageNode]] {
        if let stray = options.others.first(where: { setting in !parts.contains { $0.takes(setting.name) } })
        {
            throw .usage("\(stray.name) has no effect with this source and these outputs", at: stray.location)
        }
        // Every part must name the cache's limit alike, or their lines would not merge.
        let hasCache = text("cache") != nil || text("serve") != nil
        let defaults = defaults + (hasCache ? [("keep", text("cache") == nil ? "30s" : "30min")] : [])
        let settings = defaults.filter { text($0.name) == nil } + options.others.map { ($0.name, $0.text) }
        let offers = parts.map { part in
            settings.filter { name, text in
                // A receiver's fec says whether to use FEC; a sender's names a scheme.
                let isForReceiver = name == "fec" && ["auto", "on"].contains(text)
                return part.takes(name) && !(isForReceiver && [.relay, .send].contains(part.command))
            }
        }
        let refused = zip(parts, offers).map { $0.command.description.refusedNames(among: $1 + $0.given) }
        let accepted = Set(
            zip(offers, refused).flatMap { offer, refused in
                offer.map(\.name).filter { !refused.contains($0) }
            })
        var resolved: [[StageNode]] = []
        for (index, part) in parts.enumerated() {
            // What no part accepts stays in, so that the pipeline says why.
            var given = offers[index].filter {
                !refused[index].contains($0.name) || !accepted.contains($0.name)
            }
            if part.command == .record, hasCache, part.takes("keep") {
                // To `record`, keep may be the recording's.
                given = given.filter { $0.name != "keep" }
                given += settings.filter { $0.name == "keep" }.map { ("cache-keep", $0.text) }
            }
            resolved.append(
                try PipelineParameters(of: part.command.description, given: given + part.given)
                    .resolvedStages())
        }
        return resolved
    }

    /// `lines`, which begin with the same stage, as one line with branches. Live packets come in their own time.
    private static func merge(_ lines: [[StageNode]], isLive: Bool) -> [StageNode] {
        func isSame(_ a: StageNode, _ b: StageNode) -> Bool {
            a.name == b.name
                && a.arguments.elementsEqual(b.arguments) { $0.name == $1.name && $0.text == $1.text }
        }
        if lines.count == 1 { return lines[0] }
        var groups: [[[StageNode]]] = []
        for line in lines {
            let index = groups.firstIndex { line.count > 1 && $0[0].count > 1 && isSame($0[0][0], line[0]) }
            if let index { groups[index].append(line) } else { groups.append([line]) }
        }
        if groups.count == 1 {
            let first = lines[0][0]
            return [first]
                + merge(lines.map { Array($0.dropFirst()) }, isLive: isLive || first.name == "pace")
        }
        // An output that stalls on a live stream loses its own packets only.
        var tee = StageNode("tee", isLive ? ["queue": "4096"] : ["policy": "wait"], at: nowhere)
        tee.branches = groups.map { merge($0, isLive: isLive) }
        return [tee]
    }

    /// Gives each stage a location of its own, by which the engine tells which one has failed.
    private static func number(_ stages: inout [StageNode], _ count: inout Int) {
        for index in stages.indices {
            count += 1
            stages[index].location = SourceLocation(file: "", line: count, column: 1)
            for branch in stages[index].branches.indices { number(&stages[index].branches[branch], &count) }
        }
    }
}
