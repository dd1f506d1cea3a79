import FreshetCore
import FreshetEngine

/// Makes one channel of the service file's settings, the API's change and the API's protection.
///
/// The protection always applies. Settings that have no use beside it are left out.
struct ChannelMerge {
    /// A change of these alone leaves a channel the rights of the service file. They name no file and no program.
    private static let accessSettings: Set = ["access", "publish-key", "srt-passphrase", "clients"]

    /// The settings that a request has just given. They are never left out, so one that has no use is an error.
    var requested: Set<String> = []
    /// A channel that cannot do without its HTTP output keeps that, and shows it to nobody.
    var mayHideHTTP = true
    let configuration: ServiceConfiguration
    /// The service file's settings for the channel.
    let original: JSON5Value?
    let protection: Protection

    init(_ protection: Protection, over original: JSON5Value?, in configuration: ServiceConfiguration) {
        self.protection = original?["pipeline"] == nil ? protection : protection.forPipeline
        self.original = original.map(ChannelDefinition.expanded)
        self.configuration = configuration
    }

    /// The channel with `change`, which is no removal, or else that of the service file. Throws if the API may not have it.
    func definition(with change: ChannelChange?) throws(PipelineError) -> ChannelDefinition {
        guard let unprotected = change?.settings(over: original) ?? original else {
            throw .usage("the service file has no channel '\(protection.name)'")
        }
        let isOwn = original != nil && ChannelMerge.accessSettings.isSuperset(of: change?.settingNames ?? [])
        let author: ChannelDefinition.Author =
            isOwn ? .protectedFile(configuration.read) : .api(configuration.folders)
        var settings = protection.applied(to: unprotected)
        let hasLostOutput = (unprotected.members ?? []).contains {
            ProtectedSetting($0.name) == .output && settings[$0.name]?.digest != $0.value.digest
        }
        for setting in unusedSecrets(in: settings) where !requested.contains(setting) {
            settings.set(setting, to: nil)
        }
        var hidesHTTP = settings["pipeline"] != nil && protection.settingNames.contains("http")
        while true {
            let definition: ChannelDefinition
            do {
                definition = try ChannelDefinition(
                    protection.name, at: settings.location, settings, from: author, hidesHTTP: hidesHTTP)
            } catch {
                if hasLostOutput, let option = outputOption(at: error.location, in: settings) {
                    settings.set(option, to: nil)
                    continue
                }
                guard mayHideHTTP, !hidesHTTP, settings["http"]?.flag == false else { throw error }
                hidesHTTP = true
                continue
            }
            do {
                try configuration.publish.check(definition)
                return definition
            } catch {
                guard definition.srtPassphrase != nil, !requested.contains("srt-passphrase") else {
                    throw error
                }
                settings.set("srt-passphrase", to: nil)
            }
        }
    }

    /// The secrets of publishers and of a tree, and `rewind-from`, where `settings` have no such part.
    private func unusedSecrets(in settings: JSON5Value) -> [String] {
        if settings["pipeline"] != nil { return original?["publish-key"] == nil ? ["publish-key"] : [] }
        let isPublished =
            settings["source"]?.items.contains { $0.scalarText == PublishSettings.source } == true
        let ofTree = settings.hasAny(of: ["tree", "name"]) ? [] : ["token", "require-token"]
        let ofRewind = settings.hasAny(of: ["rewind"]) ? [] : ["rewind-from"]
        return (isPublished ? [] : ["publish-key"]) + ofTree + ofRewind
    }

    /// The option of an output that an error at `location` is about, if the channel can do without it.
    private func outputOption(at location: SourceLocation?, in settings: JSON5Value) -> String? {
        let options = (settings.members ?? []).filter { member in
            guard ChannelPart.isOptionOfOutput(member.name), !requested.contains(member.name) else {
                return false
            }
            guard case .keyFile(let outputs)? = ProtectedSetting(member.name) else { return true }
            return !settings.hasAny(of: outputs)
        }
        let located = options.first { ([$0.value] + $0.value.items).contains { $0.location == location } }
        // An option that only senders have makes a channel ask for a destination or a tree.
        let ofSenders = options.first { ChannelForm.restream.has($0.name) && !ChannelForm.relay.has($0.name) }
        return (located ?? (settings.hasAny(of: ["to", "tree", "name"]) ? nil : ofSenders))?.name
    }
}
