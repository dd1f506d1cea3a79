import FreshetCore
import FreshetEngine

/// Checks the API's changes to channels, and saves each before it takes effect.
///
/// On a full disk a change takes effect unsaved, since it may be the one that frees space. One that only protects a channel
/// does so on any failure.
final class ChannelEditor {
    typealias Outcome = ChannelDirectory.Request.Outcome

    /// What a request does to a channel.
    enum Edit: Sendable {
        /// Add or replace it.
        case put(JSON5Value, mustBeNew: Bool)
        /// Merge settings into it.
        case patch(JSON5Value)
        case delete
        /// Forget its changes, but not its protection.
        case revert
    }

    private let log: ServiceLog
    /// `nil` when changes are not saved.
    private let file: StateFile?
    /// `nil` until the API has a token, and so can make changes.
    private(set) var reserve: DiskReserve?
    private var configuration: ServiceConfiguration
    private var changes = SavedChanges()
    /// The file's channels that run without their saved change.
    private var unchanged: Set<String> = []
    private var hasStarted = false
    private(set) var hasUnsavedChanges = false

    init(_ configuration: ServiceConfiguration, log: ServiceLog) {
        (self.configuration, self.log) = (configuration, log)
        file = configuration.statePath.map(StateFile.init)
        if !configuration.token.isEmpty { reserve = configuration.statePath.map(DiskReserve.init) }
    }

    /// The channels of `next` with the API's changes. The state file is read each time, as at a start.
    func lineup(for next: ServiceConfiguration) throws(PipelineError) -> ChannelLineup {
        guard let file else {
            // Without a state file, a reload restores the service file's channels.
            var added = changes
            added.all.removeAll { $0.base != nil }
            return ChannelLineup(next, added)
        }
        if hasUnsavedChanges, !file.isChangedElsewhere { return ChannelLineup(next, changes) }
        var saved = try file.read(isOwner: true)
        if hasUnsavedChanges || !file.wasFound {
            for record in changes.records { saved.keep(record) }
        }
        return ChannelLineup(next, saved)
    }

    /// Goes on from the `lineup` of `next`, and logs where that differs from the service file or the saved changes.
    func adopt(_ lineup: ChannelLineup, of next: ServiceConfiguration) {
        if file == nil {
            for change in changes.all where change.base != nil {
                log.write(.info, "the service file's settings apply again", channel: change.name)
            }
        }
        file?.adopt()
        (configuration, changes) = (next, lineup.kept)
        unchanged = lineup.unchanged
        if let file, !hasStarted, !next.token.isEmpty || !changes.isEmpty {
            let problem = file.writeProblem
            log.write(
                problem == nil ? .info : .warning, problem ?? "the API's changes are kept in \(file.path)")
        }
        hasStarted = true
        for change in lineup.overridden {
            let verb = change.patch == nil ? "removed" : "changed"
            log.write(.info, "the API has \(verb) this channel of the service file", channel: change.name)
        }
        for channel in next.channels { logProtection(of: channel.name) }
        for sentence in lineup.discarded { log.write(.warning, sentence) }
        for sentence in lineup.refused { log.write(.error, sentence) }
        guard let file else { return }
        if reserve == nil, !next.token.isEmpty { reserve = DiskReserve(beside: file.path) }
        if lineup.isRebased, let copy = file.keepCopy(), !lineup.discarded.isEmpty {
            log.write(.info, "the API's changes as they were are in \(copy)")
        }
        saveAgain()
        if reserve?.lacksSpace == true {
            log.write(
                .warning, "the disk of \(file.path) is full, so a restart may undo the API's next changes")
        }
        guard lineup.isRebased || !file.wasFound && !changes.isEmpty else { return }
        hasUnsavedChanges = true
        do { hasUnsavedChanges = try !write(changes.text) } catch { log.write(.error, error.message) }
    }

    /// Logs the protection that the channel `name` has beyond the service file's.
    func logProtection(of name: String) {
        guard let record = changes.protection[name] else { return }
        log.write(.info, "the API's protection stays: \(record.summary)", channel: name)
    }

    /// Saves what the disk has not taken, if it can now.
    func saveAgain() {
        reserve?.fill()
        guard hasUnsavedChanges, (try? write(changes.text)) == true else { return }
        hasUnsavedChanges = false
        log.write(.info, "the API's changes are saved now")
    }

    /// The service stops, so this is the last opportunity to save.
    func finish() {
        saveAgain()
        guard hasUnsavedChanges else { return }
        log.write(.error, "the API's last changes could not be saved, and will not apply after a restart")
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
        var protection = changes.protection(of: name)
        switch edit {
        case .put(let body, let mustBeNew):
            if mustBeNew, exists {
                throw Outcome(status: 412, message: "there is a channel '\(name)' already")
            }
            return try apply(body, isPatch: false, to: name, earlier: earlier, admit: admit)
        case .patch(let body):
            guard earlier != nil else { throw .missing(name) }
            return try apply(body, isPatch: true, to: name, earlier: earlier, admit: admit)
        case .delete:
            guard exists else { throw .missing(name) }
            if original == nil { protection.forgetOwnKey() }
            try save(original.map { ChannelChange(name: name, patch: nil, over: $0.value) }, protection)
            unchanged.remove(name)
            return nil
        case .revert:
            guard let original else {
                guard !exists, !protection.isEmpty else {
                    throw Outcome(status: 404, message: "the service file has no channel '\(name)'")
                }
                try save(nil, Protection(name: name))
                return nil
            }
            let definition = try restored(original, &protection)
            try admit(definition)
            try save(nil, protection)
            unchanged.remove(name)
            return definition
        }
    }

    /// Saves whether the imported channel `name` needs a token.
    func setClosed(_ isClosed: Bool, imported name: String) throws(Outcome) {
        var protection = changes.protection(of: name)
        let location = SourceLocation(file: FolderRule.bodyName, line: 1, column: 1)
        let access = JSON5Value(
            content: isClosed ? .string(Access.token.rawValue) : .null, location: location)
        _ = protection.take("access", access, over: nil)
        try save(changes[name], protection, isProtective: isClosed)
    }

    private func apply(
        _ body: JSON5Value, isPatch: Bool, to name: String, earlier: ChannelDefinition?,
        admit: (ChannelDefinition) throws(Outcome) -> Void
    ) throws(Outcome) -> ChannelDefinition {
        let request: ChannelRequest
        do {
            request = try ChannelRequest(
                body, isPatch: isPatch, of: name, earlier: earlier, saved: changes,
                isChangeUnused: unchanged.contains(name), in: configuration)
        } catch { throw Outcome(status: 400, message: error.message) }
        if !request.isProtective { try admit(request.definition) }
        let settings = (changes[name]?.settingNames ?? []).joined(separator: ", ")
        try save(request.change, request.protection, isProtective: request.isProtective)
        if !request.keepsChange, unchanged.remove(name) != nil {
            log.write(
                .warning, "the API's change that could not be used (\(settings)) is dropped", channel: name)
        }
        return request.definition
    }

    /// The service file's channel with its `protection`. One that anybody can watch gets its outputs back too.
    private func restored(_ original: ChannelDefinition, _ protection: inout Protection) throws(Outcome)
        -> ChannelDefinition
    {
        let settings = protection.applied(to: ChannelDefinition.expanded(original.value))
        let needsToken = protection.requiresToken || original.access ?? configuration.access == .token
        if !needsToken, settings["http"]?.flag != false { protection.restoreOutputs() }
        if protection.isEmpty { return original }
        do {
            return try ChannelMerge(protection, over: original.value, in: configuration).definition(with: nil)
        } catch { throw Outcome(status: 400, message: error.message) }
    }

    private func save(_ change: ChannelChange?, _ protection: Protection, isProtective: Bool = false)
        throws(Outcome)
    {
        let name = protection.name
        guard change?.text != changes[name]?.text || protection.text != changes.protection(of: name).text
        else { return }
        var next = changes
        next[name] = change
        next.keep(protection)
        guard let file else { return changes = next }
        var problem: String?
        do throws(PipelineError) {
            if try !write(next.text) { problem = "the disk of \(file.path) is full" }
        } catch {
            guard isProtective else {
                log.write(.error, "channel \(name) is not changed: \(error.message)")
                throw Outcome(
                    status: error.kind == .usage ? 409 : 500, message: "nothing is changed: \(error.message)")
            }
            problem = error.message
        }
        if let problem {
            log.write(.error, "the change of channel \(name) applies, and is not saved yet: \(problem)")
        }
        hasUnsavedChanges = problem != nil
        changes = next
    }

    /// Replaces the state file; false if the disk is full.
    private func write(_ text: String) throws(PipelineError) -> Bool {
        guard let file else { return true }
        guard text.utf8.count <= StateFile.byteLimit else {
            throw .usage("the API's changes may take at most \(StateFile.byteLimit >> 20) MiB")
        }
        if try file.write(text) {
            reserve?.resize()
            return true
        }
        return try reserve?.lend { () throws(PipelineError) in try file.write(text) } ?? false
    }
}
