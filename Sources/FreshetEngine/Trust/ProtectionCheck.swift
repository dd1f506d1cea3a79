internal import FreshetCore
internal import FreshetNet

/// Refuses a pipeline that has a stream's secret and would send that stream to the network unencrypted.
enum ProtectionCheck {
    /// The parameter of `sign` and `decrypt` that turns the check off.
    static let parameter = StageParameter(
        "plain", .flag, default: "false", "allow outputs that send this stream to the network unencrypted")

    /// Throws for the first output of `stages` that would leak, unless the user has asked for `plain`.
    static func check(_ stages: [PlannedStage], allowsPlain: Bool) throws(PipelineError) {
        let holders = stages.flattened.filter(hasSecret)
        if holders.isEmpty || allowsPlain || holders.contains(where: { $0.arguments.flag("plain") }) {
            return
        }
        // What is decrypted has entered encrypted.
        try check(stages, isEncrypted: holders[0].name == "decrypt")
    }

    private static func hasSecret(_ stage: PlannedStage) -> Bool {
        ["sign", "decrypt"].contains(stage.name) && !stage.text(ifAny: "secret-file").isEmpty
    }

    private static func check(_ line: [PlannedStage], isEncrypted: Bool) throws(PipelineError) {
        var isEncrypted = isEncrypted
        for stage in line {
            if hasSecret(stage) { isEncrypted = stage.name == "sign" }
            if !isEncrypted, let output = OutputKind(of: stage), !output.isLocal {
                if let target = output.targets(of: stage).first(where: { !hasPassphrase($0) }) {
                    throw refusal(of: target, by: stage)
                }
            }
            for branch in stage.branches { try check(branch, isEncrypted: isEncrypted) }
        }
    }

    /// SRT encrypts by itself.
    private static func hasPassphrase(_ target: String) -> Bool {
        guard let parts = try? URLParts(target), parts.scheme == "srt" else { return false }
        return parts.query.split(separator: "&").contains { $0.hasPrefix("passphrase=") && $0.last != "=" }
    }

    private static func refusal(of target: String, by stage: PlannedStage) -> PipelineError {
        let scheme = URLParts.scheme(of: target)
        let output = stage.name == "tree-send" ? "the relay tree" : scheme == nil ? stage.name : "'\(target)'"
        // A place in a file is in the user's own pipeline.
        let plain = stage.location.file.isEmpty ? "--plain" : "plain=true on the stage that has the secret"
        return .usage(
            "the stream is encrypted, but \(output) would get it unencrypted; "
                + "give \(scheme == "srt" ? "that URL a passphrase, or " : "")\(plain) if that is meant",
            at: stage.location)
    }
}
