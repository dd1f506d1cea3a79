internal import FreshetCore
internal import FreshetNet

/// Where a stage sends the stream, or a description of it, by the stage's declarations.
package struct StageOutput {
    private let stage: PlannedStage

    /// The output that `stage` is; `nil` when it is none.
    package init?(_ stage: PlannedStage) {
        guard stage.role.isOutput else { return nil }
        self.stage = stage
    }

    /// Its destinations: URLs, paths or names. There is at least one, which may be empty.
    package var targets: [String] {
        if let derived = stage.kind.descriptor.rules?.destination?(stage.arguments) { return [derived] }
        let declared = stage.urls(declared: .destination)
        guard declared.isEmpty else { return declared }
        return [stage.role == .networkOutput ? stage.text(ifAny: "to") : ""]
    }

    /// What the API calls its output to `target`, such as `record` or `rtmp`.
    func kind(for target: String) -> String {
        switch stage.kind.descriptor.rules?.outputName ?? .stageName {
        case .stageName: stage.name
        case .scheme: URLParts.scheme(of: target) ?? stage.name
        case .fixed(let name): name
        }
    }

    /// The multicast groups that it sends to, or has the bridges of its tree send to, as URLs.
    package var groups: [String] {
        guard stage.role == .networkOutput else { return [] }
        let announced =
            stage.has(.treeSource)
            ? try? AssumedAddress.check { () throws(StageError) in try AnnouncedGroups(stage.arguments) }
            : nil
        return (targets + (announced?.island.map { ["\($0)"] } ?? [])).filter { target in
            let host = (try? URLParts(target))?.host.prefix { $0 != "%" }
            return host.flatMap { SocketAddress(String($0), port: 0) }?.isMulticast == true
        }
    }
}
