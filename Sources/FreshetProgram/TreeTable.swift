import FreshetNet
import FreshetWire

/// A stream's page as a table for people: every member below its parent of the first stripe.
struct TreeTable {
    private struct Column {
        var title: String
        /// Where the terminal is too narrow, the columns with the lowest priority are left out.
        var priority: Int
        /// An optional column is left out while no member has a value for it.
        var isOptional = false
        /// If not empty, the column is left out unless the page has one of these members.
        var needs: [String] = []
        /// The cell of a member of the page; `nil` where it has no value.
        var cell: (JSONValue) -> String?
    }

    /// The columns after MEMBER. STATE, MBIT/S, IN TIME, LOST, ADDRESS and two columns of six fit 80 characters.
    private static var columns: [Column] {
        [
            Column(title: "ROLE", priority: 5, cell: role),
            Column(title: "STATE", priority: 20, cell: state),
            Column(title: "QUALITY", priority: 19, isOptional: true) { string($0["rendition"]) },
            Column(title: "DEPTH", priority: 2) { isSource($0) ? "0" : number(stripeReport($0)?["depth"]) },
            Column(title: "MBIT/S", priority: 18) { megabits($0["rate"]) },
            Column(title: "IN TIME", priority: 17, cell: inTime),
            Column(title: "LOST", priority: 15) { number($0["lost"]) },
            Column(title: "REPAIRED", priority: 6) { number($0["repaired"]) },
            Column(title: "LATENCY", priority: 1) {
                integer($0["latency"]).flatMap { $0 > 0 ? "\($0) ms" : nil }
            },
            Column(title: "CHILDREN", priority: 7) {
                "\(number($0["children"]) ?? "-")/\(number($0["slots"]) ?? "-")"
            },
            // As the member said, or about as much as it measured.
            Column(title: "UPLINK", priority: 4) {
                megabits($0["uplink"]) ?? megabits($0["measured"]).map { "~" + $0 }
            },
            Column(title: "REACH", priority: 3) { isSource($0) ? nil : string($0["reach"]) },
            Column(title: "PATH", priority: 14, isOptional: true) {
                $0["bridge"] == .boolean(true) ? "bridge" : string($0["fed"])
            },
            Column(title: "BY TREE", priority: 10, needs: ["group", "island"]) {
                number($0["receivedByTree"])
            },
            Column(title: "BY GROUP", priority: 9, needs: ["group"]) { number($0["receivedByGroup"]) },
            Column(title: "BY ISLAND", priority: 8, needs: ["island"]) { number($0["receivedByIsland"]) },
            Column(title: "CACHE", priority: 13, isOptional: true) {
                integer($0["cache"]?["seconds"]).flatMap(duration)
            },
            Column(title: "SERVED", priority: 9, isOptional: true) { count($0["cache"]?["served"]) },
            Column(title: "HEALED", priority: 8, isOptional: true) { count($0["cache"]?["healed"]) },
            Column(title: "SITE", priority: 11, isOptional: true) { string($0["site"]) },
            Column(title: "ADDRESS", priority: 16) { string($0["address"]) },
        ]
    }

    /// Levels beyond this are not indented further.
    private static let indentLimit = 10
    /// So many sites have a line in the summary.
    private static let siteLimit = 6

    /// The stream's state and counts, in two lines.
    let summary: [String]
    /// The columns that are shown where there is space, each with its title as the first cell.
    private var shown: [(priority: Int, width: Int, cells: [String])] = []
    /// How many members there are.
    let rowCount: Int

    /// The table of `page`.
    init(_ page: JSONValue) {
        var pages = [page]
        if case .array(let scaled)? = page["renditions"] { pages += scaled }
        let trees = pages.map(TreeTable.members)
        let rows = zip(pages, trees).flatMap { TreeTable.rows(TreeTable.addCaches(of: $0, to: $1)) }
        rowCount = rows.count
        summary =
            TreeTable.summary(pages, Array(trees.joined())) + TreeTable.starved(Array(trees.joined()))
            + TreeTable.renditions(pages) + TreeTable.sites(pages)
        let names = rows.map { row in
            String(repeating: " ", count: min(row.indent, TreeTable.indentLimit))
                + (TreeTable.number(row.member["member"]) ?? "-")
        }
        add("MEMBER", priority: .max, names)
        for column in TreeTable.columns
        where column.needs.isEmpty || column.needs.contains(where: { page[$0] != nil }) {
            let cells = rows.map { column.cell($0.member) }
            if column.isOptional, cells.allSatisfy({ $0 == nil }) { continue }
            add(column.title, priority: column.priority, cells.map { $0 ?? "-" })
        }
    }

    private mutating func add(_ title: String, priority: Int, _ cells: [String]) {
        shown.append((priority, cells.reduce(title.count) { max($0, $1.count) }, [title] + cells))
    }

    /// The titles and the rows of `range`, in the columns that fit `width`; in all of them without one.
    func lines(_ range: Range<Int>, width: Int?) -> [String] {
        let gap = (width ?? .max) < 120 ? 1 : 2
        var space = (width ?? .max - gap) + gap
        var chosen: [Int] = []
        for index in shown.indices.sorted(by: { shown[$0].priority > shown[$1].priority })
        where chosen.isEmpty || shown[index].width + gap <= space {
            space -= shown[index].width + gap
            chosen.append(index)
        }
        chosen.sort()
        return ([0] + range.map { $0 + 1 }).map { row in
            chosen.map { index in
                let cell = shown[index].cells[row]
                return index == chosen.last ? cell : HelpText.padded(cell, shown[index].width + gap)
            }.joined()
        }
    }

    /// The whole table.
    func text(width: Int?) -> String {
        let head = width == nil ? [summary.joined(separator: "; ")] : summary
        return (head + lines(0..<rowCount, width: width)).joined(separator: "\n")
    }

    /// The members of `page`, each with the page's `rendition`.
    private static func members(of page: JSONValue) -> [JSONValue] {
        guard case .array(let members)? = page["tree"] else { return [] }
        return members.map { member in
            guard case .object(let fields) = member, let name = page["rendition"] else { return member }
            return .object(fields + [JSONMember(name: "rendition", value: name)])
        }
    }

    /// A line with the viewers of each rendition, if there are several.
    private static func renditions(_ pages: [JSONValue]) -> [String] {
        guard pages.count > 1 else { return [] }
        let viewers = pages.map {
            "\(number($0["viewers"]) ?? "-") on \(string($0["rendition"]) ?? "source")"
        }
        let switchCount = pages.reduce(0) { $0 &+ (integer($1["switches"]) ?? 0) }
        return ["viewers: \(viewers.joined(separator: ", ")); \(switchCount) switches"]
    }

    /// A line for each site, first those that are congested or take the most copies.
    private static func sites(_ pages: [JSONValue]) -> [String] {
        let lines = pages.flatMap { page -> [(rank: Int64, text: String)] in
            guard case .array(let sites)? = page["sites"] else { return [] }
            let rendition = pages.count > 1 ? " (\(string(page["rendition"]) ?? "source"))" : ""
            return sites.map { site in
                let percent = integer(site["copiesPercent"]) ?? 0
                let isCongested = site["congested"] == .boolean(true)
                let counts =
                    "members \(number(site["members"]) ?? "-"), copies \(percent / 100).\(percent / 10 % 10)"
                return (
                    isCongested ? .max : percent,
                    "site \(string(site["name"]) ?? "-")\(rendition): \(counts)"
                        + (isCongested ? ", congested" : "")
                )
            }
        }
        let rest =
            lines.count > siteLimit ? ["and \(lines.count - siteLimit) more; --json lists all sites"] : []
        return lines.sorted { $0.rank > $1.rank }.prefix(siteLimit).map(\.text) + rest
    }

    /// Gives each member its entry of `caches` as `cache`. Seeds and viewers on TCP are not in the tree, and get rows.
    private static func addCaches(of page: JSONValue, to members: [JSONValue]) -> [JSONValue] {
        guard case .array(let caches)? = page["caches"] else { return members }
        var rows = members
        var rowIndices: [Int64?: Int] = [:]
        for (index, member) in members.enumerated() { rowIndices[integer(member["member"])] = index }
        for cache in caches {
            let entry = JSONMember(name: "cache", value: cache)
            if let index = rowIndices[integer(cache["member"])], case .object(let fields) = rows[index] {
                rows[index] = .object(fields + [entry])
            } else if cache["serves"] == .boolean(true) || count(cache["fetched"]) != nil {
                let role = cache["serves"] == .boolean(true) ? "cache" : "tcp"
                let fields: [(String, JSONValue)] = [
                    ("role", .string(role)), ("connected", .boolean(true)),
                    ("address", cache["address"] ?? .null),
                ]
                rows.append(.object(fields.map { JSONMember(name: $0.0, value: $0.1) } + [entry]))
            }
        }
        return rows
    }

    /// The members, each before its children.
    private static func rows(_ members: [JSONValue]) -> [(member: JSONValue, indent: Int)] {
        let known = Set(members.compactMap { integer($0["member"]) })
        var children: [Int64: [JSONValue]] = [:]
        var pending: [(member: JSONValue, indent: Int)] = []
        for member in members.reversed() {
            if let parent = integer(stripeReport(member)?["parent"]), known.contains(parent) {
                children[parent, default: []].append(member)
            } else {
                pending.append((member, 0))
            }
        }
        var rows: [(member: JSONValue, indent: Int)] = []
        while let next = pending.popLast() {
            rows.append(next)
            let below = integer(next.member["member"]).flatMap { children.removeValue(forKey: $0) } ?? []
            pending += below.map { ($0, next.indent + 1) }
        }
        return rows
    }

    private static func summary(_ pages: [JSONValue], _ members: [JSONValue]) -> [String] {
        let page = pages[0]
        func count(_ name: String) -> String {
            let counts = (name == "stripes" ? [page] : pages).compactMap { integer($0[name]) }
            return counts.isEmpty ? "-" : "\(counts.reduce(0, &+))"
        }
        let phase =
            page["ended"] == .boolean(true) ? "over" : integer(page["epoch"]) == 0 ? "no source" : "live"
        let troubles = ["starved", "congested", "damaged"].compactMap { name in
            let count = members.count { $0[name] == .boolean(true) }
            return count > 0 ? "; \(count) \(name)" : nil
        }
        return [
            "\(string(page["name"]) ?? "-"): \(phase), \(count("members")) members, \(count("viewers")) viewers, "
                + "\(megabits(page["rate"]) ?? "-") Mbit/s, \(count("stripes")) stripes",
            "moved \(count("moved")), regrafted \(count("regrafted")), failed \(count("failed"))"
                + troubles.joined() + damageOrigin(members),
        ] + (string(page["coordinator"]).map { ["coordinator \($0)"] } ?? [])
    }

    /// Names the first few members at which damage begins.
    private static func damageOrigin(_ members: [JSONValue]) -> String {
        let first = members.filter { $0["firstDamaged"] == .boolean(true) }
        return first.isEmpty ? "" : ", first at \(names(of: first))"
    }

    /// For each cause, a line that explains it and one with the members that it starves.
    private static func starved(_ members: [JSONValue]) -> [String] {
        let byCause = Dictionary(grouping: members) { string($0["explanation"]) ?? "" }
        return byCause.filter { !$0.key.isEmpty }.sorted { $0.key < $1.key }.flatMap { explanation, starved in
            ["starved: \(names(of: starved))", "cause: \(explanation)"]
        }
    }

    /// The first few of `members`.
    private static func names(of members: [JSONValue]) -> String {
        let names = members.prefix(3).map {
            isSource($0) ? "the source" : "member \(number($0["member"]) ?? "-")"
        }
        return names.joined(separator: ", ") + (members.count > 3 ? " and \(members.count - 3) more" : "")
    }

    // MARK: Cells

    private static func isSource(_ member: JSONValue) -> Bool { member["role"] == .string("source") }

    /// Its report on the first stripe.
    private static func stripeReport(_ member: JSONValue) -> JSONValue? {
        if case .array(let stripes)? = member["places"] { return stripes.first }
        return nil
    }

    private static func role(_ member: JSONValue) -> String? {
        string(member["role"]).map { member["connected"] == .boolean(true) ? $0 : "(\($0))" }
    }

    private static func state(_ member: JSONValue) -> String? {
        if member["connected"] != .boolean(true) { return "absent" }
        if let trouble = ["starved", "congested", "damaged"].first(where: { member[$0] == .boolean(true) }) {
            return member["firstDamaged"] == .boolean(true) ? trouble + "*" : trouble
        }
        return (integer(member["rate"]) ?? 0) > 0 || member["member"] == nil ? "ok" : "waiting"
    }

    /// Of no packets there is no share.
    private static func inTime(_ member: JSONValue) -> String? {
        if member["starved"] == .boolean(true) { return "0" }
        return isSource(member) || megabits(member["rate"]) == nil ? nil : number(member["received"])
    }

    private static func integer(_ value: JSONValue?) -> Int64? {
        if case .integer(let number)? = value { return number }
        return nil
    }

    private static func number(_ value: JSONValue?) -> String? { integer(value).map { "\($0)" } }

    private static func count(_ value: JSONValue?) -> String? { integer(value) == 0 ? nil : number(value) }

    private static func duration(_ seconds: Int64) -> String? {
        seconds == 0 ? nil : seconds < 600 ? "\(seconds)s" : "\(seconds / 60)min"
    }

    private static func string(_ value: JSONValue?) -> String? {
        if case .string(let text)? = value { return SafeText.escaped(text) }
        return nil
    }

    private static func megabits(_ value: JSONValue?) -> String? {
        guard let kilobits = integer(value), kilobits > 0 else { return nil }
        return "\(kilobits / 1000).\(kilobits % 1000 / 100)"
    }
}
