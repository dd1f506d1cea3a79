import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetTrust
import Synchronization

/// The channels of a service, and the changes to them: by the file, by the API and by requests for groups.
final class ChannelSet {
    private typealias Outcome = ChannelDirectory.Request.Outcome

    /// The most notices about lists that are logged at once.
    private static let noticeLimit = 100

    /// How long other channels wait for those that a reload has removed, whose ports they may need.
    private static let handoverTimeout = Nanoseconds.seconds(2)

    private let resources: ChannelResources
    private let directory: ChannelDirectory
    private let editor: ChannelEditor
    /// All channels, also those that are removed and still stopping.
    private var channels: [Channel] = []
    private var byName: [String: Channel] = [:]
    /// The group of each channel that a client asked for.
    private var groups: [String: GroupProxy.Group] = [:]
    /// The imported channels that are removed when nobody wants them.
    private var opened: Set<String> = []
    private var viewerKey: ViewerKey
    private var joinedGroups = JoinedGroups()
    private var hasStarted = false
    private var handoverDeadline = Instant.zero

    init(_ resources: ChannelResources, _ directory: ChannelDirectory) {
        self.resources = resources
        self.directory = directory
        viewerKey = ViewerKey(log: resources.log)
        editor = ChannelEditor(directory.configuration, log: resources.log)
        resources.log.channelObserver = { [weak self] name, level, message in
            guard let channel = self?.byName[name] else { return }
            channel.handle.log.add(level, message, redaction: channel.definition.redaction)
        }
    }

    /// True when no channel is left.
    var isEmpty: Bool { channels.isEmpty }

    /// True when the pages of a channel forward to each other.
    private(set) var hasPeers = false

    private var present: [Channel] { channels.filter { !$0.isRemoved } }

    private func channel(_ name: String) -> Channel? { byName[name].flatMap { $0.isRemoved ? nil : $0 } }

    /// Reads what `configuration` needs beside itself: the API's changes, and the key of viewers' tokens.
    func prepare(_ configuration: ServiceConfiguration) throws(PipelineError) -> ChannelLineup {
        let lineup = try editor.lineup(for: configuration)
        // A start goes on without the refused channels, unless it has no other. A reload must not end a channel.
        let refused = lineup.channels.filter {
            $0.refusal != nil && channel($0.name)?.definition.refusal == nil
        }
        let hasOthers = refused.count < lineup.channels.count + lineup.imports.channels.count
        if hasStarted || !hasOthers, let refusal = refused.first?.refusal { throw refusal }
        for definition in lineup.channels {
            guard let channel = channel(definition.name),
                let problem = channel.keyProblem(of: definition) ?? channel.changedKeyProblem(of: definition)
            else { continue }
            throw .usage("channel \(definition.name): \(problem)", at: definition.value.location)
        }
        let needsKey =
            configuration.usesTokens || lineup.imports.closedCount > 0
            || lineup.channels.contains(where: \.usesTokens)
        // Neither a reload that closes a channel nor a channel that the API has closed fails for want of a key.
        if viewerKey.key != nil {
            try viewerKey.reload(using: editor.reserve)
        } else if configuration.usesTokens, !hasStarted, !ViewerKey.lacksSpace {
            try viewerKey.load(using: editor.reserve)
        } else if needsKey {
            viewerKey.loadIfMissing(using: editor.reserve)
        }
        return lineup
    }

    /// Makes the channels those of `configuration` and its `lineup`. Returns what changed.
    func apply(_ read: ServiceConfiguration, _ lineup: ChannelLineup) -> String {
        var configuration = read
        configuration.imports = lineup.imports
        hasStarted = true
        let before = present.map(\.definition)
        let order = Dictionary(uniqueKeysWithValues: lineup.channels.enumerated().map { ($1.name, $0) })
        var (added, changed, removed) = (0, 0, 0)
        resources.channelCount = lineup.channels.count
        var groupCount = 0
        for channel in present
        where order[channel.definition.name] == nil && channel.definition.origin != .list {
            if let group = groups[channel.definition.name], let proxy = configuration.udpxy,
                proxy.allows(group),
                groupCount < proxy.groupLimit, let definition = try? proxy.channel(of: group)
            {
                groupCount += 1
                if channel.replace(by: definition) { changed += 1 }
            } else {
                channel.isRemoved = true
                removed += 1
            }
        }
        for definition in lineup.channels {
            let isNew = channel(definition.name) == nil
            let restarts = put(definition)
            if isNew { added += 1 } else if restarts { changed += 1 }
        }
        editor.adopt(lineup, of: configuration)
        directory.hasUnsavedChanges.store(editor.hasUnsavedChanges, ordering: .relaxed)
        if let key = viewerKey.key, configuration.sites.table.sites.contains(where: { $0.gateway != nil }) {
            resources.log.write(.info, "the gateways of sites need \"token-signer\": \"\(key.signer.text)\"")
        }
        saveNames(of: configuration.imports)
        let (imports, former) = (configuration.imports, directory.configuration.imports)
        changed += apply(imports) + present.count { $0.reloadKeys() }
        added += imports.channels.count { former[$0.name] == nil }
        removed += former.channels.count { imports[$0.name] == nil }
        // The file's channels come first, then the imported ones, then those that the API has added.
        let fileCount = order.count - lineup.addedCount
        func rank(_ name: String) -> Int {
            guard let index = order[name] else {
                return imports.index(of: name).map { fileCount + $0 } ?? .max
            }
            return index < fileCount ? index : index + imports.channels.count
        }
        channels = channels.map { (rank($0.definition.name), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
        if added > 0, removed > 0 { handoverDeadline = MonotonicClock.now + ChannelSet.handoverTimeout }
        publish(configuration)
        for warning in directory.access.renamingWarnings(from: before, to: present.map(\.definition)) {
            resources.log.write(.warning, warning)
        }
        return "\(added) added, \(changed) changed, \(removed) removed"
    }

    /// Makes the imported channels what `imports` says, after the file's own. Returns how many have changed.
    private func apply(_ imports: ImportedChannels) -> Int {
        for notice in imports.notices.prefix(ChannelSet.noticeLimit) { resources.log.write(.warning, notice) }
        if case let rest = imports.notices.count - ChannelSet.noticeLimit, rest > 0 {
            resources.log.write(
                .warning, "there are \(rest) more notices about lists; freshet check shows all")
        }
        for channel in present
        where channel.definition.origin == .list && imports[channel.definition.name] == nil {
            channel.isRemoved = true
        }
        var changed = 0
        for (index, entry) in imports.channels.enumerated() {
            let origin = byName[entry.name].flatMap { $0.isRemoved ? nil : $0.definition.origin }
            let isResident = index < ImportedChannels.residentLimit
            guard origin == .list || origin == nil else {
                resources.log.write(
                    .warning, "\(entry.location): skipped: the API has a channel \(entry.name)")
                continue
            }
            guard isResident || origin != nil else { continue }
            do {
                if put(try entry.definition()), origin != nil { changed += 1 }
                if !isResident { opened.insert(entry.name) }
            } catch {
                resources.log.write(.warning, "\(entry.location): skipped: \(entry.redacted(error.message))")
                byName[entry.name]?.isRemoved = true
            }
        }
        return changed
    }

    private func saveNames(of imports: ImportedChannels) {
        guard var problem = imports.saveNames() else { return }
        if let reserve = editor.reserve {
            guard let again = reserve.lend(to: imports.saveNames) else { return }
            problem = again
        }
        resources.log.write(.warning, problem)
    }

    /// Adds or replaces a channel; true when one that was there restarts.
    private func put(_ definition: ChannelDefinition) -> Bool {
        groups[definition.name] = nil
        opened.remove(definition.name)
        if let sandbox = resources.log.sandbox,
            let warning = definition.keptPaths.lazy.compactMap(sandbox.warning(aboutKeeping:)).first
        {
            resources.log.write(.warning, warning, channel: definition.name)
        }
        if let channel = byName[definition.name] { return channel.replace(by: definition) }
        let channel = Channel(definition, resources)
        channels.append(channel)
        byName[definition.name] = channel
        return false
    }

    private func publish(_ next: ServiceConfiguration? = nil) {
        let configuration = next ?? directory.configuration
        if configuration.udpxy != nil { _ = joinedGroups.update(present) }
        publishAccess(configuration)
    }

    /// Publishes the channels and who may use them, with the joined groups as they were last seen.
    private func publishAccess(_ configuration: ServiceConfiguration) {
        let present = present
        let definitions = present.map(\.definition)
        hasPeers = definitions.contains(where: \.plan.hasPeers)
        resources.publishing.setChannels(definitions)
        resources.files.setChannels(definitions.map(\.name))
        resources.sites.replace(by: configuration.sites.table)
        let access = AccessRules(
            configuration, channels: definitions, key: viewerKey.key,
            joinedGroups: joinedGroups.all)
        for channel in present {
            channel.protect(
                isClosed: access.isClosed(channel: channel.definition.name),
                servicePassphrase: configuration.publish.srtOptions.passphrase)
        }
        let named = Dictionary(uniqueKeysWithValues: present.map { ($0.definition.name, $0.handle) })
        directory.publish(configuration, channels: present.map(\.handle), named: named, access: access)
    }

    /// Stops all channels.
    func removeAll() {
        for channel in channels { channel.isRemoved = true }
    }

    /// The service has stopped.
    func finish() { editor.finish() }

    /// Makes the changes that the HTTP server has asked for, or refuses them while the service `isStopping`.
    func serveRequests(at now: Instant, isStopping: Bool) {
        let requests = directory.takeRequests()
        if requests.isEmpty { return }
        let outcomes = requests.map { request in
            if isStopping { return Outcome(status: 503, message: "the service is stopping") }
            do throws(Outcome) { return try make(request.change, at: now) } catch { return error }
        }
        // Publishing takes time for every channel, so it is done once for all requests.
        if !isStopping { publish() }
        directory.hasUnsavedChanges.store(editor.hasUnsavedChanges, ordering: .relaxed)
        for (request, outcome) in zip(requests, outcomes) { request.outcome.withLock { $0 = outcome } }
        resources.server.pollAnswers()
        resources.server.wakeOtherServer()
    }

    private func make(_ change: ChannelDirectory.Request.Change, at now: Instant) throws(Outcome) -> Outcome {
        switch change {
        case .edit(let name, let edit): return try make(edit, of: name)
        case .open(let name): return open(name, at: now)
        case .join(let group):
            do { return try join(group, at: now) } catch {
                throw Outcome(status: 400, message: error.message)
            }
        case .restart(let name):
            guard channel(name) != nil || isImported(name) else { throw .missing(name) }
            resources.log.write(.info, "restarted through the API", channel: name)
            channel(name)?.restart()
            return Outcome(status: 200)
        case .disconnect(let name, let id):
            guard let viewer = channel(name)?.handle.status.routes.board.viewers.first(where: { $0.id == id })
            else { throw Outcome(status: 404, message: "channel \(name) has no viewer \(id)") }
            viewer.disconnect()
            resources.log.write(
                .info, "the viewer at \(viewer.address.host) was disconnected through the API", channel: name)
            return Outcome(status: 204)
        }
    }

    private func make(_ edit: ChannelEditor.Edit, of name: String) throws(Outcome) -> Outcome {
        if isImported(name) { return try make(edit, ofImported: name) }
        let earlier = channel(name)
        let result = try editor.make(edit, of: name, earlier: earlier?.definition) { next throws(Outcome) in
            try admit(next)
        }
        guard let result else {
            earlier?.isRemoved = true
            let text =
                if case .revert = edit { "its protection is forgotten" } else { "removed through the API" }
            resources.log.write(.info, text, channel: name)
            return Outcome(status: 204)
        }
        _ = put(result)
        if result.usesTokens { viewerKey.loadIfMissing(using: editor.reserve) }
        if case .revert = edit {
            resources.log.write(.info, "the service file's settings apply again", channel: name)
            editor.logProtection(of: name)
            return Outcome(status: 204)
        }
        resources.log.write(.info, "\(earlier == nil ? "added" : "changed") through the API", channel: name)
        return Outcome(status: earlier == nil ? 201 : 200)
    }

    /// The API can only close an imported channel, and open it again.
    private func make(_ edit: ChannelEditor.Edit, ofImported name: String) throws(Outcome) -> Outcome {
        var configuration = directory.configuration
        let isClosed = try configuration.isClosing(edit, imported: name)
        try editor.setClosed(isClosed, imported: name)
        if isClosed { viewerKey.loadIfMissing(using: editor.reserve) }
        if isClosed, !configuration.imports.keepsNames {
            configuration.imports.keepNames(ofStateFile: configuration.defaultStatePath, areInUse: true)
            saveNames(of: configuration.imports)
        }
        configuration.imports.setClosed(isClosed, name)
        if let definition = try? configuration.imports[name]?.definition() {
            channel(name)?.replace(by: definition)
        }
        resources.log.write(.info, "changed through the API", channel: name)
        publish(configuration)
        return Outcome(status: 200)
    }

    /// Throws unless `definition` can run beside the other channels.
    private func admit(_ definition: ChannelDefinition) throws(Outcome) {
        let earlier = channel(definition.name)
        if let problem = earlier?.keyProblem(of: definition) { throw Outcome(status: 400, message: problem) }
        guard earlier != nil || channels.count(where: { !$0.isRemoved }) < ServiceConfiguration.channelLimit
        else {
            throw Outcome(status: 409, message: ServiceConfiguration.channelLimitText)
        }
        do throws(PipelineError) {
            var writers: [String: String] = [:]
            if !definition.recordedPaths.isEmpty {
                for other in present where other !== earlier {
                    try? other.definition.claimFiles(in: &writers)
                }
            }
            try definition.claimFiles(in: &writers)
        } catch { throw Outcome(status: 400, message: error.message) }
    }

    private func isImported(_ name: String) -> Bool {
        if let channel = byName[name], !channel.isRemoved { return channel.definition.origin == .list }
        return directory.configuration.imports[name] != nil
    }

    private func open(_ name: String, at now: Instant) -> Outcome {
        if byName[name]?.isRemoved != false, let entry = directory.configuration.imports[name] {
            guard opened.count < ServiceConfiguration.channelLimit else {
                return Outcome(status: 503, message: "too many imported channels are in use; try again later")
            }
            do { _ = put(try entry.definition()) } catch {
                return Outcome(status: 503, message: entry.redacted(error.message))
            }
            opened.insert(name)
        }
        byName[name]?.handle.demand(until: now + .seconds(2))
        return Outcome(status: 200)
    }

    private func join(_ group: GroupProxy.Group, at now: Instant) throws(PipelineError) -> Outcome {
        let name = group.channelName
        if byName[name]?.isRemoved != false {
            guard let proxy = directory.configuration.udpxy, groups.count < proxy.groupLimit else {
                return Outcome(status: 503, message: "too many groups are joined; try again later")
            }
            _ = put(try proxy.channel(of: group))
            groups[name] = group
        }
        byName[name]?.handle.demand(until: now + .seconds(2))
        return Outcome(status: 200)
    }

    /// Does what is due in every channel; returns when to call again if nothing happens.
    func advance(to now: Instant) -> Instant? {
        var hasRemoved = false
        for name in opened.union(groups.keys) {
            guard let channel = byName[name], !channel.isRemoved, channel.isUnwanted(at: now) else {
                continue
            }
            (channel.isRemoved, hasRemoved) = (true, true)
        }
        if hasRemoved { publish() }
        var deadline: Instant?
        for channel in channels {
            deadline = earliest(deadline, channel.advance(to: now, earliestStart: handoverDeadline))
            if channel.isGone {
                (byName[channel.definition.name], groups[channel.definition.name]) = (nil, nil)
                opened.remove(channel.definition.name)
            }
        }
        channels.removeAll(where: \.isGone)
        if now < handoverDeadline, !channels.contains(where: \.isLeaving) {
            handoverDeadline = now
            return now
        }
        return deadline
    }

    /// Publishes every channel's counters.
    func sample(at now: Instant) {
        for channel in channels { channel.sample(at: now) }
        let limits = channels.compactMap { channel in
            channel.rewindLimits.map { (channel.definition.name, $0) }
        }
        resources.rewindFolders.advance(to: now, limits: limits, log: resources.log)
        editor.saveAgain()
        directory.hasUnsavedChanges.store(editor.hasUnsavedChanges, ordering: .relaxed)
        let lackedKey = viewerKey.isMissed
        if lackedKey { viewerKey.loadIfMissing(using: editor.reserve) }
        let hasNewGroups =
            directory.contents.withLock { $0.configuration.udpxy != nil } && joinedGroups.update(present)
        if hasNewGroups || lackedKey != viewerKey.isMissed { publishAccess(directory.configuration) }
    }
}
