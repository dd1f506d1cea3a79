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
                guard let children = number($0["children"]) else { return nil }
                return "\(children)/\(number($0["slots"]) ?? "-")"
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

    /// What is said of a stream that is over.
    static let endedPhase = "the source has ended"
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
        let members = Array(trees.joined())
        let rows =
            zip(pages, trees).flatMap { TreeOutline.rows(TreeTable.addCaches(of: $0, to: $1)) }
            + pages.flatMap(TreeTable.failures).map { TreeOutline.Row(member: $0, branches: "") }
        let names = MemberNames(rows.map(\.member))
        rowCount = rows.count
        summary =
            TreeTable.summary(pages, members, names) + TreeTable.starved(members, names)
            + TreeTable.renditions(pages) + TreeTable.sites(pages)
        add("MEMBER", priority: .max, rows.map { $0.branches + names.name(of: $0.member) })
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

    /// The members of `page`, each with the page's `rendition`, and with `ended`.
    private static func members(of page: JSONValue) -> [JSONValue] {
        guard case .array(let members)? = page["tree"] else { return [] }
        let shared = ["rendition", "ended"].compactMap { name in
            page[name].map { JSONMember(name: name, value: $0) }
        }
        return members.map { member in
            guard case .object(let fields) = member else { return member }
            return .object(fields + shared)
        }
    }

    /// The members that have failed, each with `failed`.
    private static func failures(of page: JSONValue) -> [JSONValue] {
        guard case .array(let failures)? = page["failures"] else { return [] }
        return failures.map { failure in
            guard case .object(let fields) = failure else { return failure }
            return .object(fields + [JSONMember(name: "failed", value: .boolean(true))])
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

    private static func summary(
        _ pages: [JSONValue], _ members: [JSONValue], _ names: MemberNames
    ) -> [String] {
        let page = pages[0]
        func total(_ keys: String...) -> Int64 {
            keys.flatMap { key in pages.compactMap { integer($0[key]) } }.reduce(0, &+)
        }
        func counted(_ count: Int64, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }
        var facts = [phase(of: page, members), counted(total("members"), "member")]
        facts += [counted(total("viewers"), "viewer"), "\(megabits(page["rate"]) ?? "-") Mbit/s"]
        if let stripes = integer(page["stripes"]), stripes > 1 { facts.append(counted(stripes, "stripe")) }
        let troubles = ["starved", "congested", "damaged"].compactMap { name in
            let count = members.count { $0[name] == .boolean(true) }
            return count > 0 ? "; \(count) \(name)" : nil
        }
        let first = members.filter { $0["firstDamaged"] == .boolean(true) }
        return [
            "\(string(page["name"]) ?? "-"): \(facts.joined(separator: ", "))",
            "\(counted(total("moved", "regrafted"), "parent change")), \(counted(total("failed"), "failed member"))"
                + troubles.joined() + (first.isEmpty ? "" : ", first at \(names.list(first))"),
        ] + (string(page["coordinator"]).map { ["coordinator \($0)"] } ?? [])
    }

    private static func phase(of page: JSONValue, _ members: [JSONValue]) -> String {
        if page["ended"] == .boolean(true) { return endedPhase }
        if integer(page["epoch"]) == 0 { return "no source" }
        return members.first(where: isSource)?["connected"] == .boolean(true)
            ? "live" : "the source is disconnected"
    }

    /// For each cause, a line that explains it and one with the members that it starves.
    private static func starved(_ members: [JSONValue], _ names: MemberNames) -> [String] {
        let byCause = Dictionary(grouping: members) { string($0["explanation"]) ?? "" }
        return byCause.filter { !$0.key.isEmpty }.sorted { $0.key < $1.key }.flatMap { explanation, starved in
            ["starved: \(names.list(starved))", "cause: \(explanation)"]
        }
    }

    // MARK: Cells

    static func isSource(_ member: JSONValue) -> Bool { member["role"] == .string("source") }

    /// Its report on the first stripe.
    static func stripeReport(_ member: JSONValue) -> JSONValue? {
        if case .array(let stripes)? = member["places"] { return stripes.first }
        return nil
    }

    private static func role(_ member: JSONValue) -> String? {
        string(member["role"]).map { member["connected"] == .boolean(true) ? $0 : "(\($0))" }
    }

    private static func state(_ member: JSONValue) -> String? {
        if member["failed"] == .boolean(true) { return "failed" }
        if member["ended"] == .boolean(true) { return "ended" }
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

    static func integer(_ value: JSONValue?) -> Int64? {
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
