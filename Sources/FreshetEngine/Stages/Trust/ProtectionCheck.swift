internal import FreshetCore
internal import FreshetNet

/// Refuses a pipeline that has a stream's secret and would send that stream to the network unencrypted.
package enum ProtectionCheck {
    /// The parameter of `sign` and `decrypt` that allows plain outputs.
    static let parameter = StageParameter(
        "plain", .flag, default: "false", "allow outputs that send this stream to the network unencrypted")

    /// Throws for the first output of `stages` that would leak, unless the user has requested `plain`.
    static func check(_ stages: [PlannedStage], allowsPlain: Bool) throws(PipelineError) {
        let holders = stages.flattened.filter(\.hasStreamSecret)
        if holders.isEmpty || allowsPlain { return }
        // What is decrypted has entered encrypted. What is encrypted here is plain until then.
        let hasEnteredEncrypted = holders[0].has(.decrypts)
        let maySend = hasEnteredEncrypted || holders.allSatisfy { $0.arguments.flag("plain") }
        guard let (target, stage) = leak(in: stages, maySend: maySend) else { return }
        let scheme = URLParts.scheme(of: target)
        let output = stage.has(.treeSource) ? "the relay tree" : scheme == nil ? stage.name : "'\(target)'"
        // A place in a file is in the user's own pipeline.
        let isBuiltIn = holders[0].location.file.isEmpty
        let cause =
            hasEnteredEncrypted
            ? "\(isBuiltIn ? "--secret" : "the pipeline") decrypts the stream, so \(output) would get it unencrypted"
            : "\(isBuiltIn ? "--encrypt" : "encryption") does not reach \(output), which would get the stream unencrypted"
        let remedy =
            (scheme == "srt" ? "that URL a passphrase, or " : "")
            + (isBuiltIn ? "--plain" : "\(holders[0].name) plain=true")
        let effect =
            isBuiltIn && hasEnteredEncrypted
            ? "to send it unencrypted to every destination" : "if that is meant"
        throw .usage("\(cause); give \(remedy) \(effect)", at: stage.location)
    }

    /// True when `stages` encrypt or decrypt a stream, and do not themselves allow plain outputs.
    package static func isConfidential(_ stages: [PlannedStage]) -> Bool {
        stages.flattened.contains { $0.hasStreamSecret && !$0.arguments.flag("plain") }
    }

    /// The first destination in `line` that would get the plain stream unasked, and its stage. What enters `line`
    /// is encrypted, or allowed to be plain, if it `maySend`.
    private static func leak(in line: [PlannedStage], maySend: Bool) -> (String, PlannedStage)? {
        var maySend = maySend
        for stage in line {
            if stage.hasStreamSecret { maySend = stage.has(.encrypts) || stage.arguments.flag("plain") }
            if !maySend, stage.role == .networkOutput,
                let target = StageOutput(stage)?.targets.first(where: { !hasPassphrase($0) })
            {
                return (target, stage)
            }
            for branch in stage.branches {
                if let found = leak(in: branch, maySend: maySend) { return found }
            }
        }
        return nil
    }

    /// True for an SRT URL with a passphrase. SRT then encrypts by itself.
    package static func hasPassphrase(_ target: String) -> Bool {
        guard let parts = try? URLParts(target), parts.scheme == "srt" else { return false }
        return parts.query.split(separator: "&").contains {
            $0.hasPrefix("passphrase=") && $0 != "passphrase="
        }
    }
}
