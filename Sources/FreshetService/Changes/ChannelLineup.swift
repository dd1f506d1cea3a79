import FreshetCore
package import FreshetEngine

/// The channels that a service file and the API's changes make together. A start, a reload and a check all use it.
///
/// The later change wins: one of the API applies until the service file changes the same setting.
struct ChannelLineup {
    /// The file's channels in their order, and then those that the API has added.
    private(set) var channels: [ChannelDefinition] = []
    private(set) var addedCount = 0
    /// The changes that stay, also those that cannot be used now.
    private(set) var kept = SavedChanges()
    /// They differ from those that were read.
    private(set) var isRebased = false
    /// A sentence for each change that the service file has replaced.
    private(set) var discarded: [String] = []
    /// A sentence for each saved channel that fails the API's checks, and so does not run.
    private(set) var refused: [String] = []
    /// The file's channels that the API has changed or removed.
    private(set) var overridden: [ChannelChange] = []

    init(_ configuration: ServiceConfiguration, _ changes: SavedChanges) {
        let originals = Dictionary(uniqueKeysWithValues: configuration.channels.map { ($0.name, $0.value) })
        for change in changes.all {
            let rest = configuration.rebase(change, on: originals[change.name])
            if let rest { kept.all.append(rest) }
            if rest?.text != change.text { isRebased = true }
            let lost = change.settingNames.filter { rest?.settingNames.contains($0) != true }
            guard rest == nil || !lost.isEmpty else { continue }
            let cause = originals[change.name] == nil ? "no longer has it" : "has new settings for it"
            let what = change.patch == nil ? "removal" : "change (\(lost.joined(separator: ", ")))"
            discarded.append(
                "channel \(change.name): the service file \(cause), so the API's \(what) no longer applies")
        }
        overridden = kept.all.filter { $0.base != nil }
        let changed = Set(kept.all.map(\.name))
        var definitions: [String: ChannelDefinition] = [:]
        var writers: [String: String] = [:]
        for channel in configuration.channels where !changed.contains(channel.name) {
            definitions[channel.name] = channel
            try? channel.claimFiles(in: &writers)
        }
        for change in kept.all {
            guard let settings = change.settings(over: originals[change.name]) else { continue }
            do throws(PipelineError) {
                guard definitions.count < ServiceConfiguration.channelLimit else {
                    throw .usage(ServiceConfiguration.channelLimitText)
                }
                let definition = try configuration.channelOfAPI(
                    change.name, settings, original: originals[change.name])
                try definition.claimFiles(in: &writers)
                definitions[change.name] = definition
            } catch {
                refused.append("channel \(change.name) does not run, and stays saved: \(error.message)")
            }
        }
        let added = kept.all.filter { $0.base == nil }.compactMap { definitions[$0.name] }
        channels = configuration.channels.compactMap { definitions[$0.name] } + added
        addedCount = added.count
    }
}

extension ServiceConfiguration {
    /// What remains of `change` over this file's `original`. If the file has changed so that the two make no valid channel,
    /// that is as much of the protection as fits.
    fileprivate func rebase(_ change: ChannelChange, on original: JSON5Value?) -> ChannelChange? {
        guard let rest = change.rebased(on: original) else { return nil }
        if rest.base == change.base || rest.patch == nil { return rest }
        let choices = [
            rest, rest.keeping(over: original, ChannelChange.protection.contains),
            rest.keeping(over: original) { $0 == "access" },
        ]
        return choices.compactMap { $0 }.first { choice in
            choice.settings(over: original).flatMap { try? channelOfAPI(change.name, $0, original: original) }
                != nil
        }
    }

    /// The channel `name` with `settings`, if the API may have it while this file has `original` for it.
    func channelOfAPI(_ name: String, _ settings: JSON5Value, original: JSON5Value?) throws(PipelineError)
        -> ChannelDefinition
    {
        let changed = ChannelChange(name: name, settings: settings, original: original).settingNames
        let isOwn =
            original != nil && settings.members != nil
            && changed.allSatisfy(ChannelChange.protection.contains)
        let definition = try ChannelDefinition(
            name, at: settings.location, settings, from: isOwn ? .protectedFile(read) : .api(folders))
        try fixed.publish.check(definition)
        return definition
    }

    /// What `freshet check` says about the channels with the API's changes. Throws for a state file that cannot be used.
    package func checkSavedChanges() throws(PipelineError) -> (lines: [String], warnings: [String]) {
        guard let statePath else { return ([], ShowWarnings.of(channels, in: self)) }
        let file = StateFile(path: statePath)
        let lineup = ChannelLineup(self, try file.read(isOwner: false))
        let problem = token.isEmpty ? nil : file.writeProblem
        let warnings =
            ShowWarnings.of(lineup.channels, in: self) + lineup.discarded + lineup.refused
            + (problem.map { [$0] } ?? [])
        if lineup.kept.all.isEmpty { return ([], warnings) }
        let changed = lineup.channels.filter { $0.origin == .api }.map { "\($0.name): \($0.stagesText)" }
        let removed = lineup.overridden.filter { $0.patch == nil }.map { "\($0.name): removed" }
        return (["changes of the API, in \(statePath)"] + changed + removed, warnings)
    }
}
