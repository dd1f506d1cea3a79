/// What a member has found out about its uplink since its last report, as members of `report`.
package struct TrialReport: Equatable, Sendable {
    /// So many children are named in each list at most.
    package static let childLimit = 1_024

    /// Children on trial that its uplink has carried at first, so that further trials may begin.
    package var passed: [MemberID] = []
    /// Children that its uplink has carried to the end of their trials.
    package var proven: [MemberID] = []
    /// Children on trial that have filled its uplink, and that it has dropped.
    package var failed: [MemberID] = []
    /// The result of the padding test that the coordinator has requested.
    package var hasCarriedPadding: Bool?

    /// No news.
    package init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        passed = try fields.members("passed", countLimit: Self.childLimit)
        proven = try fields.members("proven", countLimit: Self.childLimit)
        failed = try fields.members("failed", countLimit: Self.childLimit)
        if fields.has("padding") { hasCarriedPadding = try fields.boolean("padding", default: false) }
    }

    /// Adds the news of `later`.
    package mutating func merge(_ later: TrialReport) {
        passed = (passed + later.passed).suffix(Self.childLimit)
        proven = (proven + later.proven).suffix(Self.childLimit)
        failed = (failed + later.failed).suffix(Self.childLimit)
        hasCarriedPadding = later.hasCarriedPadding ?? hasCarriedPadding
    }

    func write(into writer: inout JSONWriter) {
        if !passed.isEmpty { writer.member("passed", passed.map(\.number)) }
        if !proven.isEmpty { writer.member("proven", proven.map(\.number)) }
        if !failed.isEmpty { writer.member("failed", failed.map(\.number)) }
        if let hasCarriedPadding { writer.member("padding", hasCarriedPadding) }
    }
}

extension JSONFields {
    /// The member numbers in the list `name`, which may be absent.
    func members(_ name: String, countLimit: Int) throws(JSONError) -> [MemberID] {
        try integers(name, of: UInt32.self, countLimit: countLimit).map { MemberID($0) }
    }
}
