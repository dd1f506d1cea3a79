import FreshetCore
package import FreshetEngine

/// The channels that a service file and the API's changes make together. A start, a reload and a check all use it.
///
/// The later change wins: one of the API applies until the service file changes the same setting.
struct ChannelLineup {
    /// The file's channels in their order, and then those that the API has added.
    private(set) var channels: [ChannelDefinition] = []
    private(set) var addedCount = 0
    /// The imported channels, of which the API may have closed some.
    let imports: ImportedChannels
    /// The changes that stay, also those that cannot be used now.
    let kept: SavedChanges
    /// They differ from those that were read.
    let isRebased: Bool
    /// A sentence for each change that the service file has replaced.
    let discarded: [String]
    /// A sentence for each change that cannot be used now.
    private(set) var refused: [String] = []
    /// The file's channels that run without such a change.
    private(set) var unchanged: Set<String> = []
    private var definitions: [String: ChannelDefinition] = [:]
    private var writers: [String: String] = [:]

    init(_ configuration: ServiceConfiguration, _ changes: SavedChanges) {
        let originals = Dictionary(uniqueKeysWithValues: configuration.channels.map { ($0.name, $0.value) })
        var kept = changes
        discarded = kept.follow(originals)
        self.kept = kept
        isRebased = kept.text != changes.text
        let byName = Dictionary(uniqueKeysWithValues: kept.all.map { ($0.name, $0) })
        let closed = kept.records.filter { $0.requiresToken && originals[$0.name] == nil }.map(\.name)
        imports = configuration.imports(closing: closed)
        // A file that the service file gives a channel is not for the API's changes to take.
        let plain = configuration.channels.filter { byName[$0.name] == nil }
        for channel in plain + configuration.channels.filter({ byName[$0.name] != nil }) {
            let merge = ChannelMerge(
                kept.protection(of: channel.name), over: channel.value, in: configuration)
            addOwn(channel, byName[channel.name], by: merge)
        }
        let added = kept.all.filter { $0.base == nil }
        for change in added {
            do throws(PipelineError) {
                guard definitions.count < ServiceConfiguration.channelLimit else {
                    throw .usage(ServiceConfiguration.channelLimitText)
                }
                try add(
                    change, by: ChannelMerge(kept.protection(of: change.name), over: nil, in: configuration))
                addedCount += 1
            } catch {
                refused.append("channel \(change.name) does not run, and stays saved: \(error.message)")
            }
        }
        channels = (configuration.channels.map(\.name) + added.map(\.name)).compactMap { definitions[$0] }
    }

    /// The file's channels that the API has changed or removed.
    var overridden: [ChannelChange] { kept.all.filter { $0.base != nil } }

    private mutating func add(_ change: ChannelChange, by merge: ChannelMerge) throws(PipelineError) {
        let definition = try merge.definition(with: change)
        try definition.claimFiles(in: &writers)
        definitions[change.name] = definition
    }

    /// Adds a `channel` of the service file. If its `change` cannot be used, it runs without that.
    private mutating func addOwn(
        _ channel: ChannelDefinition, _ change: ChannelChange?, by merge: ChannelMerge
    ) {
        if let change {
            if change.patch == nil { return }
            do { return try add(change, by: merge) } catch {
                unchanged.insert(channel.name)
                refused.append(
                    "channel \(channel.name) runs without the API's change "
                        + "(\(change.settingNames.joined(separator: ", "))), which stays saved: \(error.message)"
                )
            }
        }
        do {
            let definition = merge.protection.isEmpty ? channel : try merge.definition(with: nil)
            try? definition.claimFiles(in: &writers)
            definitions[channel.name] = definition
        } catch {
            refused.append("channel \(channel.name) cannot run with the API's protection: \(error.message)")
        }
    }
}

extension ServiceConfiguration {
    /// What `freshet check` says about the channels with the API's changes. Throws for a state file that cannot be used.
    package func checkSavedChanges() throws(PipelineError) -> (lines: [String], warnings: [String]) {
        if let refusal = (channels + imports.samples).lazy.compactMap(\.refusal).first { throw refusal }
        guard let statePath else { return ([diagram], ShowWarnings.of(channels, in: self)) }
        let file = StateFile(path: statePath)
        let lineup = ChannelLineup(self, try file.read(isOwner: false))
        let problem = token.isEmpty ? nil : file.writeProblem
        let warnings =
            ShowWarnings.of(lineup.channels, in: self) + lineup.discarded + lineup.refused
            + lineup.channels.compactMap(\.refusal?.message)
            + (problem.map { [$0] } ?? [])
        if lineup.kept.isEmpty { return ([diagram], warnings) }
        // An entry that the API has closed keeps its name.
        var named = self
        named.imports = lineup.imports
        let changed = lineup.channels.filter { $0.origin == .api }.map { "\($0.name): \($0.shownStages)" }
        let removed = lineup.overridden.filter { $0.patch == nil }.map { "\($0.name): removed" }
        let present = Set(lineup.channels.map(\.name))
        let records = lineup.kept.records.map { record in
            let isPresent = present.contains(record.name) || lineup.imports[record.name] != nil
            return "\(record.name): protection: \(record.summary)"
                + (isPresent ? "" : " (no channel has this name now)")
        }
        return (
            [named.diagram, "changes of the API, in \(statePath)"] + changed + removed + records, warnings
        )
    }
}
