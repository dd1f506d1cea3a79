import FreshetCore
import FreshetEngine

/// What a PUT or a PATCH makes of one channel: its protection, its other changes, and the channel that they give.
struct ChannelRequest {
    let protection: Protection
    let change: ChannelChange?
    let definition: ChannelDefinition
    /// It changes nothing but the protection, and loosens none.
    let isProtective: Bool
    /// The settings of an earlier change that could not be used, and that it has replaced.
    private(set) var discarded: [String] = []

    /// Applies `body` to the channel `name`, which is now `earlier`, and has `saved` changes.
    init(
        _ body: JSON5Value, isPatch: Bool, of name: String, earlier: ChannelDefinition?, saved: SavedChanges,
        in configuration: ServiceConfiguration
    ) throws(PipelineError) {
        let own = configuration.channels.first { $0.name == name }?.value
        let original = own.map(ChannelDefinition.expanded)
        let request = try MaskedSettings(of: earlier).restoring(body)
        _ = try Settings(request, of: "channel \(name)")
        // A patch that is a source alone replaces all settings.
        let isPatch = isPatch && body.members != nil
        let formerProtection = saved.protection(of: name)
        var protection = formerProtection
        let named = request.members ?? []
        let members = named + (isPatch ? [] : ChannelRequest.omittedOutputs(of: original, in: request))
        let taken = members.filter { protection.take($0.name, $0.value, over: original?[$0.name]) }.map(
            \.name)
        if !taken.contains("access") { try configuration.checkAccess(in: request) }
        let onlyProtects = isPatch && taken.count == members.count
        var former = saved[name]?.patch == nil ? nil : saved[name]
        let formerMerge = ChannelMerge(formerProtection, over: original, in: configuration)
        let isUnusable =
            original != nil && former != nil && (try? formerMerge.definition(with: former)) == nil
        if isUnusable, !onlyProtects { discarded = former.take()?.settingNames ?? [] }
        let base =
            former?.settings(over: original) ?? original
            ?? earlier.map { ChannelDefinition.expanded($0.value) }
        let settings = isPatch ? base?.merging(request) : ChannelRequest.replacing(base, by: request)
        change = ChannelChange(name: name, settings: settings ?? request, original: original)
            .keeping(over: original) { !taken.contains($0) }
        var merge = ChannelMerge(protection, over: original, in: configuration)
        merge.requested = Set(named.filter { !$0.value.isNull }.map(\.name))
        merge.mayHideHTTP =
            onlyProtects || isPatch && request["http"] == nil || earlier?.plan.hidesHTTP == true
        definition = try merge.definition(with: isUnusable && onlyProtects ? nil : change)
        if request["publish-key"]?.isNull == true, definition.publishKey != nil {
            throw .usage(
                "channel \(name): source \"publish\" needs publish-key, the stream key", at: body.location)
        }
        self.protection = protection
        isProtective =
            onlyProtects && Set(formerProtection.settingNames).isSubset(of: protection.settingNames)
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
            let isSecret = ProtectedSetting(member.name) == .secret
            if isSecret || ProtectedSetting.closes(member.name, with: member.value) {
                settings.set(member.name, to: member.value)
            }
        }
        return settings
    }
}
