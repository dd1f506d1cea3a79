import FreshetCore
import FreshetEngine

extension ServiceConfiguration {
    /// True when the file closes the service or one of its channels.
    var usesTokens: Bool {
        access == .token || imports.closedCount > 0 || channels.contains { $0.access == .token }
    }

    /// Where `access` does less or more than an operator would expect, for `freshet check`.
    var accessWarnings: [String] {
        serviceAccessWarnings
            + channels.filter { ($0.access ?? access) == .token }.flatMap { channel in
                UnguardedOutputs.warnings(of: channel.plan).map { "channel \(channel.name): \($0)" }
            }
    }

    /// Those of the warnings that are not about one channel's outputs.
    var serviceAccessWarnings: [String] {
        let closed = Set(channels.filter { ($0.access ?? access) == .token }.map(\.name))
        var warnings = channels.filter { !closed.contains($0.name) }.flatMap { channel in
            channel.plan.allStages.filter { $0.has(.treeSource) }.map { $0.text(ifAny: "name") }
                .filter(closed.contains)
                .map {
                    "the tokens for the tree of channel \(channel.name) also open channel \($0); rename the tree"
                }
        }
        if access == .token, token.isEmpty {
            warnings.append(
                "the service is closed and has no api.token or api.token-file, so nobody can read its dashboard, "
                    + "metrics and API")
        }
        return warnings
    }

    /// Throws for a `request` to the API that would open a channel of a closed service.
    func checkAccess(in request: JSON5Value) throws(PipelineError) {
        guard access == .token, let requested = request["access"], requested.isFromRequest,
            requested.scalarText == Access.open.rawValue
        else { return }
        throw .usage(
            "the service is closed, so only its file can give a channel access: \"open\"",
            at: requested.location)
    }

    /// Whether `edit` closes the imported channel `name`. Throws unless it does that or opens it, and nothing else.
    func isClosing(_ edit: ChannelEditor.Edit, imported name: String) throws(ChannelEditor.Outcome) -> Bool {
        guard case .patch(let body) = edit, body.members?.count == 1, let value = body["access"] else {
            throw .init(
                status: 409,
                message:
                    "channel \(name) is imported, so the API can only PATCH its access; change its list and reload"
            )
        }
        guard let wanted = value.isNull ? .open : value.scalarText.flatMap(Access.init) else {
            throw .init(status: 400, message: "access must be open or token")
        }
        guard wanted == .token || value.isNull || imports.listAccess(of: name) ?? access == .open else {
            throw .init(
                status: 409,
                message: "the service file closes the list of channel \(name), so only it can open that")
        }
        return wanted == .token
    }

    /// The imported channels, of which those called `names` need a token.
    func imports(closing names: [String]) -> ImportedChannels {
        var result = imports
        if names.isEmpty || result.channels.isEmpty { return result }
        result.keepNames(ofStateFile: defaultStatePath, reserving: Set(names))
        for name in names { result.setClosed(true, name) }
        return result
    }
}
