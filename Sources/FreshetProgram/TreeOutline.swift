import FreshetWire

/// Draws who feeds whom on the first stripe.
enum TreeOutline {
    /// A member, and the lines that lead to it from its parent.
    struct Row {
        var member: JSONValue
        var branches: String
    }

    /// Levels beyond this are not indented further.
    private static let depthLimit = 8

    /// The `members` of a page, each before its children. The source comes first.
    static func rows(_ members: [JSONValue]) -> [Row] {
        let known = Set(members.compactMap { TreeTable.integer($0["member"]) })
        var children: [Int64: [JSONValue]] = [:]
        var roots: [JSONValue] = []
        for member in members.reversed() {
            if let parent = TreeTable.integer(TreeTable.stripeReport(member)?["parent"]),
                known.contains(parent)
            {
                children[parent, default: []].append(member)
            } else {
                roots.append(member)
            }
        }
        // `stem` stands before the rows of a member's children.
        var pending = (roots.filter { !TreeTable.isSource($0) } + roots.filter(TreeTable.isSource)).map {
            (row: Row(member: $0, branches: ""), stem: "")
        }
        var rows: [Row] = []
        while let (row, stem) = pending.popLast() {
            rows.append(row)
            let below =
                TreeTable.integer(row.member["member"]).flatMap { children.removeValue(forKey: $0) } ?? []
            for (index, child) in below.enumerated() {
                let isLast = index == 0
                let deeper = stem.count < 2 * (depthLimit - 1) ? stem + (isLast ? "  " : "│ ") : stem
                pending.append((Row(member: child, branches: stem + (isLast ? "└─" : "├─")), deeper))
            }
        }
        return rows
    }
}

/// Short names for members: the last four digits of their numbers, or as many as tell one from the others.
struct MemberNames {
    private var names: [Int64: String] = [:]

    init(_ members: [JSONValue]) {
        var numbers = Array(Set(members.compactMap { TreeTable.integer($0["member"]) }))
        for length in 4...20 where !numbers.isEmpty {
            let byName = Dictionary(grouping: numbers) { String(String($0).suffix(length)) }
            for (name, named) in byName where named.count == 1 { names[named[0]] = name }
            numbers = byName.values.filter { $0.count > 1 }.flatMap { $0 }
        }
    }

    /// The name in the column MEMBER.
    func name(of member: JSONValue) -> String {
        TreeTable.isSource(member)
            ? "source" : TreeTable.integer(member["member"]).flatMap { names[$0] } ?? "-"
    }

    /// The first few of `members`, for a sentence.
    func list(_ members: [JSONValue]) -> String {
        let first = members.prefix(3).map { TreeTable.isSource($0) ? "the source" : "member \(name(of: $0))" }
        return first.joined(separator: ", ") + (members.count > 3 ? " and \(members.count - 3) more" : "")
    }
}
