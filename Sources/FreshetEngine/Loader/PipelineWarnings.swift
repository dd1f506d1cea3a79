internal import FreshetCore
package import FreshetGateway
internal import FreshetMedia
internal import FreshetNet
internal import Glibc

/// What `freshet check` finds in valid pipelines that cannot run as they are, alone or side by side.
package struct PipelineWarnings {
    /// The warnings, each a sentence that begins with its owner.
    package private(set) var lines: [String] = []
    /// The ports in use by their numbers, and the user of each cache folder.
    private var ports: [UInt16: [(claim: PortClaim, owner: String)]] = [:]
    private var caches: [String: String] = [:]
    /// The sender of each group, by its address, port and interface.
    private var groups: [String: String] = [:]

    /// No warnings.
    package init() {}

    /// Notes that `owner` has an HTTP server at `address`.
    package mutating func add(server address: ListenAddress, of owner: String) {
        let claim = PortClaim(.tcp, url: address.url(port: address.port), use: "HTTP server")
        if let claim { add(claim, of: owner) }
    }

    /// Notes that `owner` takes publishers at these addresses.
    package mutating func add(rtmp: PublishAddress?, srt: PublishAddress?, of owner: String) {
        let claims = [
            rtmp.flatMap { PortClaim(.tcp, url: "\($0)", use: "RTMP server") },
            srt.flatMap { PortClaim(.udp, url: "\($0)", use: "SRT server") },
        ]
        for case let claim? in claims { add(claim, of: owner) }
    }

    /// Checks `pipeline`, which messages call `owner`, also against those that were added before.
    package mutating func add(_ pipeline: Pipeline, of owner: String) {
        let stages = pipeline.stages.flattened
        var found: [String] = []
        for stage in stages {
            for claim in PortClaim.all(of: stage) { add(claim, of: owner) }
            found += missingFiles(of: stage) + unknownNames(of: stage)
            if stage.has(.opensMedia),
                let problem = SubtitleChoice(stage.text(ifAny: "subtitles")).problem(with: stage.sources)
            {
                found.append(problem)
            }
            found += stage.kind.descriptor.rules?.warnings?(stage.arguments, stage.input) ?? []
            found += sharedGroups(of: stage, owner: owner)
            for folder in stage.arguments.texts(declared: .cacheFolder) {
                guard let other = caches.updateValue(owner, forKey: RealPath.of(folder)) else { continue }
                found.append("the cache \(folder) is also that of \(other); give each its own folder")
            }
        }
        found += SourceLoop.all(in: pipeline).map(\.description)
        var seen: Set<String> = []
        lines += found.filter { seen.insert($0).inserted }.map { "\(owner): \($0)" }
    }

    private mutating func add(_ claim: PortClaim, of owner: String) {
        if let other = ports[claim.port]?.first(where: { $0.claim.clashes(with: claim) }) {
            let line =
                "\(owner): its \(claim.use) needs port \(claim.port), which the \(other.claim.use) of \(other.owner) has"
            // A tree has several ports.
            if claim.use != "tree" || lines.last?.hasPrefix("\(owner): its tree needs") != true {
                lines.append(line)
            }
        } else {
            ports[claim.port, default: []].append((claim, owner))
        }
    }

    private mutating func sharedGroups(of stage: PlannedStage, owner: String) -> [String] {
        (StageOutput(stage)?.groups ?? []).compactMap { text in
            guard let url = try? StreamURL(text, defaultScheme: .rtp),
                let other = groups.updateValue(
                    owner, forKey: "\(url.address) \(url.interface ?? stage.text(ifAny: "interface"))"),
                other != owner
            else { return nil }
            return
                "it sends to \(url.address), as \(other) does; renditions take the addresses that follow their source's"
        }
    }

    private func missingFiles(of stage: PlannedStage) -> [String] {
        var paths = [stage.text(ifAny: "ca-file")]
        if stage.has(.opensMedia) { paths += [SubtitleChoice(stage.text(ifAny: "subtitles")).path ?? ""] }
        if stage.has(.playsBackup) {
            paths += stage.sources.filter { !$0.contains("://") }
        } else if stage.text(ifAny: "format").isEmpty {
            // With a format, an input may be a device's name or a filter graph. A colon may end a protocol.
            paths += stage.sources.filter { $0 != "-" && !$0.contains(":") && !$0.contains("%") }
        }
        return KeyFiles.problems(of: stage)
            + paths.compactMap { path in
                path.isEmpty || access(path, R_OK) == 0
                    ? nil : "cannot read \(path): \(String(cString: strerror(errno)))"
            }
    }

    private func unknownNames(of stage: PlannedStage) -> [String] {
        let urls = stage.input.isEmpty ? stage.sources : StageOutput(stage)?.targets ?? []
        let parts = urls.filter(URLParts.Schemes.datagram.contains).compactMap { try? URLParts($0) }
        let hosts = parts.map(\.host).filter {
            !["", "*"].contains($0) && SocketAddress.resolve($0, port: 0) == nil
        }
        let interfaces = parts.compactMap(PipelineWarnings.interface) + [stage.text(ifAny: "interface")]
        return hosts.map { "the host name '\($0)' is not known now" }
            + interfaces.filter { !$0.isEmpty && (try? NetworkInterface.named($0)) == nil }
            .map { "this host has no interface '\($0)' now" }
    }

    private static func interface(of parts: URLParts) -> String? {
        (try? StreamURLOptions.read(parts))?.first { $0.0 == "interface" }?.1
    }
}

extension Pipeline {
    /// The folders that its stages play.
    package var inputFolders: [String] {
        stages.flattened.filter { $0.has(.opensMedia) || $0.has(.playsBackup) }.flatMap(\.sources)
            .filter(FolderCheck.isFolder)
    }
}
