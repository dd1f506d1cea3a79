import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

extension FileLimits {
    /// Keeps the API from the service file at `path`, from the coordinator's key, and from the key, secret, token and
    /// pipeline files of the file's `channels`.
    mutating func addSecrets(ofServiceFile path: String, channels: [ChannelDefinition]) {
        secrets.insert(path)
        stagedSecrets.insert(ControlCertificate.keptPath(in: ControlCertificate.stateDirectory))
        for channel in channels {
            if case .string(let file)? = channel.value["pipeline"]?.content, !file.contains(" ! ") {
                secrets.insert(file)
            }
            secrets.formUnion(channel.plan.keyFiles)
        }
    }
}

extension ChannelDefinition {
    /// The rule for the files of its runs.
    func fileRule(of shared: FileRule.Shared) -> FileRule {
        FileRule(
            channel: name, of: listFiles ?? shared, isConfined: isConfined,
            grantedKeys: ChannelDefinition.inheritedKeys(in: value))
    }

    /// The values in a patched channel's `settings` that still come from the service file, and may name its keys.
    ///
    /// There are none once a request has chosen the source or a coordinator. The API could otherwise have any stream
    /// signed or decrypted, or have a token sent to itself.
    static func inheritedKeys(in settings: JSON5Value) -> Set<String> {
        func namesTree(_ value: JSON5Value) -> Bool {
            if case .array(let items) = value.content { return items.contains(where: namesTree) }
            guard case .string(let text) = value.content else { return false }
            return text.lowercased().contains("freshet://")
        }
        var inherited: Set<String> = []
        for member in settings.members ?? [] where !["title", "publish-key"].contains(member.name) {
            if member.value.location.file == FolderRule.bodyName {
                let isOwn = ["source", "fallback", "backup"].contains(member.name)
                if isOwn || namesTree(member.value) { return [] }
            } else if case .string(let text) = member.value.content {
                inherited.insert(text)
            }
        }
        return inherited
    }
}
