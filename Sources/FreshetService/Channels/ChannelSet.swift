import FreshetCore
import FreshetEngine
import FreshetNet
import Synchronization

/// The channels of a service, and the changes to them: by the file, by the API and by requests for groups.
final class ChannelSet {
    private typealias Outcome = ChannelDirectory.Request.Outcome

    private let resources: ChannelResources
    private let directory: ChannelDirectory
    /// All channels, also those that are removed and still stopping.
    private var channels: [Channel] = []
    private var byName: [String: Channel] = [:]
    /// The group of each channel that a client asked for.
    private var groups: [String: GroupProxy.Group] = [:]

    init(_ resources: ChannelResources, _ directory: ChannelDirectory) {
        self.resources = resources
        self.directory = directory
    }

    /// True when no channel is left.
    var isEmpty: Bool { channels.isEmpty }

    private var present: [Channel] { channels.filter { !$0.isRemoved } }

    /// Makes the file's channels what `configuration` says. Those that the API added stay. Returns what changed.
    func apply(_ configuration: ServiceConfiguration) -> String {
        let order = Dictionary(
            uniqueKeysWithValues: configuration.channels.enumerated().map { ($1.name, $0) })
        var (added, changed, removed) = (0, 0, 0)
        let earlier = Set(directory.configuration.channels.map(\.name))
        for channel in present where order[channel.definition.name] == nil {
            let name = channel.definition.name
            let isForbidden = groups[name].map { configuration.udpxy?.allows($0) != true } ?? false
            guard earlier.contains(name) || isForbidden else { continue }
            channel.isRemoved = true
            removed += 1
        }
        for definition in configuration.channels {
            let isNew = byName[definition.name]?.isRemoved != false
            let restarts = put(definition)
            if isNew { added += 1 } else if restarts { changed += 1 }
        }
        changed += present.count { $0.reloadKeys() }
        channels.sort { order[$0.definition.name] ?? .max < order[$1.definition.name] ?? .max }
        directory.contents.withLock { $0.configuration = configuration }
        publish()
        return "\(added) added, \(changed) changed, \(removed) removed"
    }

    /// Adds or replaces a channel; true when one that was there restarts.
    private func put(_ definition: ChannelDefinition) -> Bool {
        groups[definition.name] = nil
        if let channel = byName[definition.name] { return channel.replace(by: definition) }
        let channel = Channel(definition, resources)
        channels.append(channel)
        byName[definition.name] = channel
        return false
    }

    private func publish() {
        let present = present
        let handles = present.map(\.handle)
        let named = Dictionary(uniqueKeysWithValues: present.map { ($0.definition.name, $0.handle) })
        directory.contents.withLock { ($0.channels, $0.byName) = (handles, named) }
    }

    /// Stops all channels.
    func removeAll() {
        for channel in channels { channel.isRemoved = true }
    }

    /// Makes the changes that the HTTP server has asked for, or refuses them while the service `isStopping`.
    func serveRequests(at now: Instant, isStopping: Bool) {
        for request in directory.takeRequests() {
            var outcome = Outcome(status: 503, message: "the service is stopping")
            if !isStopping {
                do { outcome = try make(request.change, at: now) } catch {
                    outcome = Outcome(status: 400, message: error.message)
                }
                publish()
            }
            request.outcome.withLock { $0 = outcome }
        }
    }

    private func make(_ change: ChannelDirectory.Request.Change, at now: Instant) throws(PipelineError)
        -> Outcome
    {
        func missing(_ name: String) -> Outcome {
            Outcome(status: 404, message: "there is no channel '\(name)'")
        }
        switch change {
        case .put(let name, let value): return try putByAPI(name, value)
        case .patch(let name, let patch):
            guard let channel = byName[name], !channel.isRemoved else { return missing(name) }
            return try putByAPI(name, ChannelDefinition.expanded(channel.definition.value).merging(patch))
        case .delete(let name):
            guard let channel = byName[name], !channel.isRemoved else { return missing(name) }
            channel.isRemoved = true
            resources.log.write(.info, "removed through the API", channel: name)
            return Outcome(status: 204)
        case .join(let group): return try join(group, at: now)
        }
    }

    private func putByAPI(_ name: String, _ value: JSON5Value) throws(PipelineError) -> Outcome {
        let definition = try ChannelDefinition(
            name, at: value.location, value, from: .api(directory.configuration.folders))
        let others = present.filter { $0.definition.name != name }
        guard others.count < ServiceConfiguration.channelLimit else {
            return Outcome(
                status: 409, message: "a service has at most \(ServiceConfiguration.channelLimit) channels")
        }
        var writers: [String: String] = [:]
        for other in others { try? other.definition.claimFiles(in: &writers) }
        try definition.claimFiles(in: &writers)
        let isNew = byName[name]?.isRemoved != false
        _ = put(definition)
        resources.log.write(.info, "\(isNew ? "added" : "changed") through the API", channel: name)
        return Outcome(status: isNew ? 201 : 200)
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
        for name in groups.keys {
            guard let channel = byName[name], !channel.isRemoved, channel.isUnwanted(at: now) else {
                continue
            }
            (channel.isRemoved, hasRemoved) = (true, true)
        }
        if hasRemoved { publish() }
        var deadline: Instant?
        for channel in channels {
            deadline = earliest(deadline, channel.advance(to: now))
            if channel.isGone {
                (byName[channel.definition.name], groups[channel.definition.name]) = (nil, nil)
            }
        }
        channels.removeAll(where: \.isGone)
        return deadline
    }

    /// Publishes every channel's counters.
    func sample(at now: Instant) {
        for channel in channels { channel.sample(at: now) }
    }
}
