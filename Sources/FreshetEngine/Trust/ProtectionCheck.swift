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
        let hasEnteredEncrypted = holders[0].name == "decrypt"
        guard let (target, stage) = leak(in: stages, isEncrypted: hasEnteredEncrypted) else { return }
        let scheme = URLParts.scheme(of: target)
        let output = stage.name == "tree-send" ? "the relay tree" : scheme == nil ? stage.name : "'\(target)'"
        // A place in a file is in the user's own pipeline.
        let isBuiltIn = holders[0].location.file.isEmpty
        let cause =
            hasEnteredEncrypted
            ? "\(isBuiltIn ? "--secret" : "the pipeline") decrypts the stream, so \(output) would get it unencrypted"
            : "\(isBuiltIn ? "--encrypt" : "encryption") does not reach \(output), which would get the stream unencrypted"
        let remedy =
            (scheme == "srt" ? "that URL a passphrase, or " : "")
            + (isBuiltIn ? "--plain" : "\(holders[0].name) plain=true")
        throw .usage("\(cause); give \(remedy) if that is meant", at: stage.location)
    }

    private static func hasSecret(_ stage: PlannedStage) -> Bool {
        ["sign", "decrypt"].contains(stage.name) && !stage.text(ifAny: "secret-file").isEmpty
    }

    /// The first destination in `line` that would get the plain stream, and its stage.
    private static func leak(in line: [PlannedStage], isEncrypted: Bool) -> (String, PlannedStage)? {
        var isEncrypted = isEncrypted
        for stage in line {
            if hasSecret(stage) { isEncrypted = stage.name == "sign" }
            if !isEncrypted, let output = OutputKind(of: stage), !output.isLocal,
                let target = output.targets(of: stage).first(where: { !hasPassphrase($0) })
            {
                return (target, stage)
            }
            for branch in stage.branches {
                if let found = leak(in: branch, isEncrypted: isEncrypted) { return found }
            }
        }
        return nil
    }

    /// SRT encrypts by itself.
    private static func hasPassphrase(_ target: String) -> Bool {
        guard let parts = try? URLParts(target), parts.scheme == "srt" else { return false }
        return parts.query.split(separator: "&").contains { $0.hasPrefix("passphrase=") && $0.last != "=" }
    }
}
