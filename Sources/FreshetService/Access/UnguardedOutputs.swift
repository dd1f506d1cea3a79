import FreshetCore
import FreshetEngine
import FreshetNet

/// Finds the outputs of a closed channel that anybody can receive, since they do not check its tokens.
enum UnguardedOutputs {
    /// One warning for each such output of `plan`.
    static func warnings(of plan: ChannelPlan) -> [String] {
        // What a channel decrypts has entered it encrypted.
        let isEncrypted = plan.allStages.first(where: \.hasStreamSecret)?.has(.decrypts) == true
        return warnings(of: plan.pipeline.stages, isEncrypted: isEncrypted)
    }

    private static func warnings(of line: [PlannedStage], isEncrypted: Bool) -> [String] {
        var (found, isEncrypted) = ([String](), isEncrypted)
        for stage in line {
            if stage.hasStreamSecret { isEncrypted = stage.has(.encrypts) }
            if !isEncrypted { found += problems(of: stage).map { "access does not close \($0)" } }
            for branch in stage.branches { found += warnings(of: branch, isEncrypted: isEncrypted) }
        }
        return found
    }

    private static func problems(of stage: PlannedStage) -> [String] {
        if stage.role.isOutput, !stage.arguments.texts(declared: [.tcpPort, .udpPort]).isEmpty {
            return ["the port of \(stage.name); use channel-serve"]
        }
        if stage.has(.seeds) { return ["the cache that seed serves; give it a token"] }
        let targets = (StageOutput(stage)?.targets ?? []) + [stage.text(ifAny: "island")]
        return targets.compactMap { target in
            if let group = GroupSet.group(in: target) {
                return "the multicast group \(group), which any host can join; set sign and encrypt"
            }
            let shown = Redaction.location(target)
            if URLParts.scheme(of: target) == "freshet" {
                return "the tree at \(shown), whose coordinator has its own tokens"
            }
            guard URLParts.isListener(target), !ProtectionCheck.hasPassphrase(target) else { return nil }
            return "the listener \(shown), which any host can call; use SRT with a passphrase"
        }
    }
}
