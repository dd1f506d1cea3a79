import FreshetCore
import FreshetEngine

extension JSON5Value {
    /// An object of `members`.
    init(object members: [(name: String, value: JSON5Value)], at location: TextLocation) {
        let members = members.map { JSON5Member(name: $0.name, location: $0.value.location, value: $0.value) }
        self.init(content: .object(members), location: location)
    }

    var isNull: Bool { if case .null = content { true } else { false } }

    /// Its value as a flag; `nil` if it is none.
    var flag: Bool? {
        let parameter = StageParameter("", .flag, default: "", "")
        guard let scalarText,
            case .flag(let flag)? = try? ParameterReader.read(scalarText, as: parameter, of: "")
        else { return nil }
        return flag
    }

    /// True when it turns an output off.
    var isOff: Bool { isNull || items.isEmpty || ["false", "0"].contains(scalarText) }

    /// True when one of the `outputs` is on in these settings.
    func hasAny(of outputs: [String]) -> Bool { outputs.contains { self[$0]?.isOff == false } }

    /// Comments, spaces, quotation marks and the order of members do not count. Saved files depend on it.
    var digest: String { StateFile.digest(of: jsonText(sortsMembers: true)) }

    /// Replaces the member `name` of an object, or removes it.
    mutating func set(_ name: String, to value: JSON5Value?) {
        guard var members else { return }
        members.removeAll { $0.name == name }
        if let value { members.append(JSON5Member(name: name, location: value.location, value: value)) }
        content = .object(members)
    }

    /// True when it comes from the body of a request to the API.
    var isFromRequest: Bool { location.file == FolderRule.bodyName }

    /// True when the member `name` comes from the body of a request to the API.
    func isRequested(_ name: String) -> Bool { self[name]?.isFromRequest == true }

    /// This value with `patch` applied as a JSON merge patch (RFC 7396): `null` removes a member.
    func merging(_ patch: JSON5Value) -> JSON5Value {
        guard case .object(let changes) = patch.content, case .object(let own) = content else { return patch }
        let changed = Set(changes.map(\.name))
        let merged = changes.map { change in
            JSON5Member(
                name: change.name, location: change.location,
                value: self[change.name]?.merging(change.value) ?? change.value)
        }
        let kept = merged.filter { !$0.value.isNull }
        return JSON5Value(
            content: .object(own.filter { !changed.contains($0.name) } + kept), location: patch.location)
    }
}
