import FreshetCore
import FreshetEngine

/// Checks the API's changes to channels, and saves each before it takes effect.
///
/// On a full disk a change takes effect unsaved, since it may be the one that frees space or closes a channel.
final class ChannelEditor {
    typealias Outcome = ChannelDirectory.Request.Outcome

    /// What a request does to a channel.
    enum Edit: Sendable {
        /// Add or replace it.
        case put(JSON5Value, mustBeNew: Bool)
        /// Merge settings into it.
        case patch(JSON5Value)
        case delete
        /// Forget what the API has done to it.
        case revert
    }

    private let log: ServiceLog
    /// `nil` when changes are not saved.
    private let file: StateFile?
    private var configuration: ServiceConfiguration
    private var changes = SavedChanges()
    private var hasStarted = false
    private(set) var hasUnsavedChanges = false

    init(_ configuration: ServiceConfiguration, log: ServiceLog) {
        (self.configuration, self.log) = (configuration, log)
        file = configuration.statePath.map(StateFile.init)
    }

    /// The channels of `next` with the API's changes. The state file is read each time, as at a start.
    func lineup(for next: ServiceConfiguration) throws(PipelineError) -> ChannelLineup {
        if hasUnsavedChanges { return ChannelLineup(next, changes) }
        // Without a state file, a reload restores the service file's channels.
        return ChannelLineup(
            next, try file?.read(isOwner: true) ?? SavedChanges(changes.all.filter { $0.base == nil }))
    }

    /// Goes on from the `lineup` of `next`, and logs where that differs from the service file or the saved changes.
    func adopt(_ lineup: ChannelLineup, of next: ServiceConfiguration) {
        if file == nil {
            for change in changes.all where change.base != nil {
                log.write(.info, "the service file's settings apply again", channel: change.name)
            }
        }
        if !hasUnsavedChanges { file?.adopt() }
        (configuration, changes) = (next, lineup.kept)
        if let file, !hasStarted, !next.token.isEmpty || !changes.all.isEmpty {
            let problem = file.writeProblem
            log.write(
                problem == nil ? .info : .warning, problem ?? "the API's changes are kept in \(file.path)")
        }
        hasStarted = true
        for change in lineup.overridden {
            let verb = change.patch == nil ? "removed" : "changed"
            log.write(.info, "the API has \(verb) this channel of the service file", channel: change.name)
        }
        for sentence in lineup.discarded { log.write(.warning, sentence) }
        for sentence in lineup.refused { log.write(.error, sentence) }
        guard let file, lineup.isRebased else { return }
        if let copy = file.keepCopy(), !lineup.discarded.isEmpty {
            log.write(.info, "the API's changes as they were are in \(copy)")
        }
        do { hasUnsavedChanges = try !file.write(changes.text) } catch { log.write(.error, error.message) }
    }

    /// Saves what a full disk has not taken, if it has space now.
    func saveAgain() {
        guard hasUnsavedChanges, (try? file?.write(changes.text)) == true else { return }
        hasUnsavedChanges = false
        log.write(.info, "the API's changes are saved now")
    }

    /// Saves `edit` of the channel `name`, which is now `earlier`. Returns what it is to be; `nil` to remove it. `admit`
    /// may refuse that before it is saved.
    func make(
        _ edit: Edit, of name: String, earlier: ChannelDefinition?,
        admit: (ChannelDefinition) throws(Outcome) -> Void
    ) throws(Outcome) -> ChannelDefinition? {
        let original = configuration.channels.first { $0.name == name }
        // A saved channel that fails the checks does not run, and yet exists.
        let exists = earlier != nil || changes[name]?.patch != nil
        var result: ChannelDefinition?
        switch edit {
        case .put(let request, let mustBeNew):
            if mustBeNew, exists {
                throw Outcome(status: 412, message: "there is a channel '\(name)' already")
            }
            result = try definition(name, request, earlier: earlier, isPatch: false)
        case .patch(let request):
            guard earlier != nil else { throw .missing(name) }
            result = try definition(name, request, earlier: earlier, isPatch: true)
        case .delete: guard exists else { throw .missing(name) }
        case .revert:
            guard let original else {
                throw Outcome(status: 404, message: "the service file has no channel '\(name)'")
            }
            try admit(original)
            try save(nil, of: name)
            return original
        }
        if let result { try admit(result) }
        let change = ChannelChange(name: name, settings: result?.value, original: original?.value)
        try save(result == nil && original == nil ? nil : change, of: name)
        return result
    }

    private func definition(_ name: String, _ request: JSON5Value, earlier: ChannelDefinition?, isPatch: Bool)
        throws(Outcome) -> ChannelDefinition
    {
        do throws(PipelineError) {
            let restored = try MaskedSettings(of: earlier).restoring(request)
            // A patch that is a source alone replaces all settings.
            let base = isPatch && request.members != nil ? earlier?.value : nil
            let settings = base.map { ChannelDefinition.expanded($0).merging(restored) } ?? restored
            // A saved channel that does not run stays closed too.
            let original = configuration.channels.first { $0.name == name }?.value
            let former = earlier?.value ?? changes[name]?.settings(over: original)
            return try configuration.channelOfAPI(
                name, configuration.keepingAccess(of: former, in: settings, request: restored),
                original: original)
        } catch { throw Outcome(status: 400, message: error.message) }
    }

    private func save(_ change: ChannelChange?, of name: String) throws(Outcome) {
        guard change?.text != changes[name]?.text else { return }
        var next = changes
        next[name] = change
        if let file {
            let text = next.text
            guard text.utf8.count <= StateFile.byteLimit else {
                throw Outcome(
                    status: 409,
                    message: "the API's changes may take at most \(StateFile.byteLimit >> 20) MiB")
            }
            do { hasUnsavedChanges = try !file.write(text) } catch {
                log.write(.error, "channel \(name) is not changed: \(error.message)")
                throw Outcome(status: 500, message: "nothing is changed: \(error.message)")
            }
            if hasUnsavedChanges {
                log.write(
                    .error,
                    "the disk of \(file.path) is full; the change of channel \(name) is saved when there is space"
                )
            }
        }
        changes = next
    }
}
