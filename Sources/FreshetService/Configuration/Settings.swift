import FreshetCore
import FreshetEngine

/// One value of a setting. A list has one for each item.
struct Setting: Sendable {
    var name: String
    var text: String
    var location: SourceLocation
    /// It was written as `true` or `false`, without quotes.
    var isBoolean = false

    /// Throws for a boolean, which must not be taken for a name.
    func checkIsText() throws(PipelineError) {
        if isBoolean {
            throw .usage("\(name) cannot be \(text); give it a value or leave it out", at: location)
        }
    }
}

/// The members of an object in a service file. Each is taken once; what is left over is an error.
struct Settings {
    private(set) var members: [JSON5Member]
    private let owner: String
    private let declared: [SettingDeclaration]
    /// The names that have been asked for.
    private(set) var known: [String] = []

    /// The members of `value`, which errors call `owner`. A member that is `null` counts as left out.
    /// Only the `declared` ones can be taken by name.
    init(_ value: JSON5Value, of owner: String, declared: [SettingDeclaration] = []) throws(PipelineError) {
        guard let members = value.members else {
            throw .usage("\(owner) must be an object { … }, not \(value.kindName)", at: value.location)
        }
        self.members = members.filter { !$0.value.isNull }
        self.owner = owner
        self.declared = declared
        MisplacedKeys.learn(in: value)
    }

    /// The value of `name`; `nil` when it is left out.
    mutating func take(_ name: String) -> JSON5Value? {
        assert(declared.contains { $0.name == name }, "\(name) needs a SettingDeclaration")
        known.append(name)
        return members.firstIndex { $0.name == name }.map { members.remove(at: $0).value }
    }

    /// Makes `false` stand for leaving out one of `names`, and throws if one of them is `true` or a number.
    mutating func removeFalse(among names: [String]) throws(PipelineError) {
        members.removeAll { names.contains($0.name) && $0.value.isBoolean && $0.value.scalarText == "false" }
        for member in members where names.contains(member.name) {
            switch member.value.content {
            case .number, .boolean:
                throw .usage(
                    "\(member.name) must be text in quotes or false, not \(member.value.scalarText ?? "")",
                    at: member.value.location)
            default: break
            }
        }
    }

    /// Makes `name: 0` stand for `false`, as it does for a flag.
    mutating func replaceZero(_ name: String) {
        for index in members.indices where members[index].name == name {
            if case .number("0") = members[index].value.content {
                members[index].value.content = .boolean(false)
            }
        }
    }

    /// Makes `name: true` stand for `text`.
    mutating func replaceTrue(_ name: String, by text: String) {
        for index in members.indices
        where members[index].name == name && members[index].value.scalarText == "true" {
            members[index].value.content = .string(text)
        }
    }

    /// The text of `name`, which may not be empty.
    mutating func text(_ name: String) throws(PipelineError) -> Setting? {
        let setting = try textOrFlag(name)
        try setting?.checkIsText()
        return setting
    }

    /// The same for a setting that may also be `true` or `false`.
    mutating func textOrFlag(_ name: String) throws(PipelineError) -> Setting? {
        guard let value = take(name) else { return nil }
        return try Settings.setting(name, value)
    }

    /// The texts of `name`, which is one text or a list.
    mutating func texts(_ name: String) throws(PipelineError) -> [Setting] {
        try (take(name)?.items ?? []).map { item throws(PipelineError) in
            let setting = try Settings.setting(name, item)
            try setting.checkIsText()
            return setting
        }
    }

    /// The value of `name`, read by `read`, whose error gets the value's location.
    mutating func value<Value>(
        _ name: String, mayBeFlag: Bool = false, _ read: (String) throws(StageError) -> Value
    ) throws(PipelineError) -> Value? {
        guard let setting = try mayBeFlag ? textOrFlag(name) : text(name) else { return nil }
        do { return try read(setting.text) } catch { throw PipelineError(error, at: setting.location) }
    }

    /// The value of `name` as a parameter of `kind`.
    mutating func value(_ name: String, as kind: StageParameter.Kind) throws(PipelineError) -> ParameterValue?
    {
        let parameter = StageParameter(name, kind, default: "", "")
        let owner = owner
        return try value(name, mayBeFlag: kind != .text) { text throws(StageError) in
            try ParameterReader.read(text, as: parameter, of: owner)
        }
    }

    /// The whole number of `name`.
    mutating func integer(_ name: String, in range: ClosedRange<Int>) throws(PipelineError) -> Int? {
        if case .integer(let number)? = try value(name, as: .integer(range)) { number } else { nil }
    }

    /// The case of `Choice` that `name` names.
    mutating func choice<Choice: RawRepresentable<String> & CaseIterable>(
        _ name: String
    ) throws(PipelineError) -> Choice? {
        guard case .text(let word)? = try value(name, as: .choice(Choice.allCases.map(\.rawValue))) else {
            return nil
        }
        return Choice(rawValue: word)
    }

    /// All that is left, whose names must be among `names`.
    mutating func rest(among names: [String]) throws(PipelineError) -> [Setting] {
        var rest: [Setting] = []
        for member in members {
            guard names.contains(member.name) else {
                let all = known + names
                let hint =
                    Spelling.nearest(to: member.name, among: all).map { "; did you mean \($0)?" }
                    ?? (all.count <= 12 ? "; it has " + all.joined(separator: ", ") : "")
                throw .usage("\(owner) has no setting '\(member.name)'\(hint)", at: member.location)
            }
            for item in member.value.items { rest.append(try Settings.setting(member.name, item)) }
        }
        members = []
        return rest
    }

    /// Throws when a member was not taken.
    mutating func finish() throws(PipelineError) { _ = try rest(among: []) }

    private static func setting(_ name: String, _ value: JSON5Value) throws(PipelineError) -> Setting {
        let text = try value.text(name)
        if text.isEmpty {
            throw .usage("\(name) is empty; give it a value or leave it out", at: value.location)
        }
        if text.utf8.contains(0) { throw .usage("\(name) contains a zero byte", at: value.location) }
        return Setting(name: name, text: text, location: value.location, isBoolean: value.isBoolean)
    }
}
