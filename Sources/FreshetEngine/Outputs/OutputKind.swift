internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// What the engine knows of a stage by which the stream, or a description of it, leaves a pipeline.
package struct OutputKind: Sendable {
    /// What the API calls it; `nil`: by the scheme of its destination.
    private var name: String?
    /// The parameters that may name its destination; the first that has a value does.
    private var targetParameters: [String] = []
    /// It may have the plain form of an encrypted stream: it is a file, a program, HTTP, or carries no media.
    var isLocal = true

    /// Outputs that are not listed send to the network, to their parameter `to`.
    private static let listed: [String: OutputKind] = [
        "record": OutputKind(name: "record", targetParameters: ["output"]),
        "file": OutputKind(name: "file", targetParameters: ["path"]),
        "cache": OutputKind(name: "cache", targetParameters: ["cache"]),
        "stdout": OutputKind(name: "stdout"),
        "exec-sink": OutputKind(name: "program"),
        "announce": OutputKind(name: "announce"),
        "channel-serve": OutputKind(name: "http"),
        "http-serve": OutputKind(name: "http", targetParameters: ["listen"]),
        "multicast-send": OutputKind(name: "multicast", targetParameters: ["url", "group"], isLocal: false),
        "tree-send": OutputKind(name: "tree", targetParameters: ["coordinator", "name"], isLocal: false),
    ]

    /// How the API calls the output of `stage` to `target`, such as `record` or `rtmp`.
    func name(of stage: PlannedStage, to target: String) -> String {
        name ?? URLParts.scheme(of: target) ?? stage.name
    }

    /// The multicast groups that `stage` sends to, or has the bridges of its tree send to, as URLs.
    package func groups(of stage: PlannedStage) -> [String] {
        let island =
            stage.name == "tree-send"
            ? (try? AssumedAddress.check { () throws(StageError) in try AnnouncedGroups(stage.arguments) })?
                .island : nil
        return (targets(of: stage) + (island.map { ["\($0)"] } ?? [])).filter { target in
            !isLocal
                && (try? URLParts(target)).flatMap {
                    SocketAddress(String($0.host.prefix { $0 != "%" }), port: 0)
                }?.isMulticast == true
        }
    }

    /// The destinations of `stage`: URLs, paths or names. There is at least one, which may be empty.
    package func targets(of stage: PlannedStage) -> [String] {
        if stage.name == RenditionSendPlace.descriptor.name,
            let url = try? RenditionSendPlace.url(stage.arguments)
        {
            return ["\(url)"]
        }
        let text = targetParameters.lazy.map(stage.text(ifAny:)).first { !$0.isEmpty } ?? ""
        if let plan = try? RenditionPlan(stage.text(ifAny: "rendition")) {
            return [URLParts.scheme(of: text) == nil ? plan.rendition.tree(of: text) : text]
        }
        return stage.name == "udp-send" && !text.isEmpty ? StreamURL.split(list: text) : [text]
    }
}

extension OutputKind {
    /// The kind of `stage`; `nil` when it is no output.
    package init?(of stage: PlannedStage) {
        if let listed = OutputKind.listed[stage.name] {
            self = listed
        } else if stage.kind.descriptor.parameter("to") != nil, !stage.input.isEmpty {
            self.init(targetParameters: ["to"], isLocal: false)
        } else {
            return nil
        }
    }
}
