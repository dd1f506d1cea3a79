import FreshetCore
import FreshetEngine

/// What a PUT or a PATCH makes of one channel: its protection, its other changes, and the channel that they give.
struct ChannelRequest {
    let protection: Protection
    let change: ChannelChange?
    let definition: ChannelDefinition
    /// It changes nothing but the protection, and loosens none.
    let isProtective: Bool
    /// It changes nothing but the protection, so an earlier change stays as it is, also one that cannot be used.
    let keepsChange: Bool

    /// Applies `body` to the channel `name`, which is now `earlier`. It has `saved` changes, which it may run without.
    init(
        _ body: JSON5Value, isPatch: Bool, of name: String, earlier: ChannelDefinition?, saved: SavedChanges,
        isChangeUnused: Bool = false, in configuration: ServiceConfiguration
    ) throws(PipelineError) {
        let original = configuration.channels.first { $0.name == name }.map {
            ChannelDefinition.expanded($0.value)
        }
        let request = try MaskedSettings(of: earlier).restoring(body)
        _ = try Settings(request, of: "channel \(name)")
        // A patch that is a source alone replaces all settings.
        let isPatch = isPatch && body.members != nil
        var protection = saved.protection(of: name)
        let named = request.members ?? []
        let members = named + (isPatch ? [] : ChannelRequest.omittedOutputs(of: original, in: request))
        let taken = members.filter { protection.take($0.name, $0.value, over: original) }.map(\.name)
        if !taken.contains("access") { try configuration.checkAccess(in: request) }
        let keepsChange = isPatch && taken.count == members.count
        let former = isChangeUnused && !keepsChange ? nil : saved[name]
        let base =
            former?.settings(over: original) ?? original
            ?? earlier.map { ChannelDefinition.expanded($0.value) }
        let settings = (isPatch ? base?.merging(request) : nil) ?? ChannelRequest.replacing(base, by: request)
        change = ChannelChange(name: name, settings: settings, original: original)
            .keeping(over: original) { !taken.contains($0) }
        var merge = ChannelMerge(protection, over: original, in: configuration)
        merge.requested = Set(named.filter { !$0.value.isNull }.map(\.name))
        merge.mayHideHTTP =
            keepsChange || isPatch && request["http"] == nil || earlier?.plan.hidesHTTP == true
        do throws(PipelineError) {
            definition = try merge.definition(with: isChangeUnused && keepsChange ? nil : change)
            try ChannelRequest.check(definition, follows: request)
            if !keepsChange, let refusal = definition.refusal { throw refusal }
        } catch {
            let present = protection.settingNames + (isPatch ? [] : (settings.members ?? []).map(\.name))
            throw ChannelRequest.explained(error, keeping: Set(present.filter { request[$0] == nil }))
        }
        self.protection = protection
        self.keepsChange = keepsChange
        isProtective = keepsChange && protection.includes(saved.protection(of: name))
    }

    /// Throws where the protection would undo a setting of `request`.
    private static func check(_ definition: ChannelDefinition, follows request: JSON5Value)
        throws(PipelineError)
    {
        let prefix = "channel \(definition.name): "
        if request["publish-key"]?.isNull == true, definition.publishKey != nil {
            throw .usage(
                prefix + "source \"publish\" needs publish-key, the stream key", at: request.location)
        }
        for output in ["to", "tree", "name"]
        where request.hasAny(of: [output]) && definition.value[output] == nil {
            throw .usage(prefix + "\(output) would stay off", at: request.location)
        }
    }

    /// `error` with those of the `unnamed` settings that may have caused it.
    private static func explained(_ error: PipelineError, keeping unnamed: Set<String>) -> PipelineError {
        let kept = unnamed.intersection(["http", "encrypt", "token-file"]).sorted()
        if kept.isEmpty { return error }
        var explained = error
        explained.message +=
            "; the channel's protection keeps \(kept.joined(separator: " and ")) until a request sets that to null"
        return explained
    }

    /// A PUT turns off those outputs of the service file that it leaves out.
    private static func omittedOutputs(of original: JSON5Value?, in request: JSON5Value) -> [JSON5Member] {
        let omitted = (original?.members ?? []).filter {
            ProtectedSetting($0.name) == .output && !$0.value.isOff && request[$0.name] == nil
        }
        let off = JSON5Value(content: .null, location: request.location)
        return omitted.map { JSON5Member(name: $0.name, location: request.location, value: off) }
    }

    /// The settings of a PUT, with those of `base` that keep viewers or publishers out and that it does not name.
    private static func replacing(_ base: JSON5Value?, by request: JSON5Value) -> JSON5Value {
        var settings = request
        for member in base?.members ?? [] where request[member.name] == nil {
            let isKept =
                switch ProtectedSetting(member.name) {
                case .secret: true
                case .keyFile(let outputs): request.hasAny(of: outputs)
                default: ProtectedSetting.closes(member.name, with: member.value)
                }
            if isKept { settings.set(member.name, to: member.value) }
        }
        return settings
    }
}
