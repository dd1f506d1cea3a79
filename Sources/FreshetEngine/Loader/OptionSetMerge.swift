internal import FreshetCore

/// Replaces `options: "FILE/NAME"` in a pipeline or a part by the members of that set of `Pipelines/options`.
enum OptionSetMerge {
    /// `owner` as if it had the members of its option set itself. The set's `refusals` come before its stages.
    static func merged(_ owner: JSON5Value) throws(PipelineError) -> JSON5Value {
        guard let name = owner["options"] else { return owner }
        let set = try PartLibrary.optionSet(try name.text("options"), at: name.location)
        var members = overlay(owner, on: set, depth: 3).members ?? []
        if var stages = members.first(where: { $0.name == "refusals" }) {
            stages.name = "stages"
            stages.value.content = .array(
                [set["refusals"], owner["refusals"], owner["stages"]].compactMap { $0 })
            members.removeAll { $0.name == "refusals" || $0.name == "stages" }
            members.append(stages)
        }
        return JSON5Value(content: .object(members.filter { $0.name != "options" }), location: owner.location)
    }

    /// `own` with the members of `base` that it lacks, down to `depth`. The fields of a parameter are at depth 3.
    private static func overlay(_ own: JSON5Value, on base: JSON5Value, depth: Int) -> JSON5Value {
        guard depth > 0, let ownMembers = own.members, var members = base.members else { return own }
        for (index, member) in members.enumerated() {
            guard let value = own[member.name] else { continue }
            members[index].value = overlay(value, on: member.value, depth: depth - 1)
        }
        members += ownMembers.filter { base[$0.name] == nil }
        return JSON5Value(content: .object(members), location: own.location)
    }
}
