import FreshetCore
import FreshetWire

/// What the coordinator knows of one site.
struct SiteRecord {
    let id: SiteID
    fileprivate(set) var members: [Int] = []
    /// For each stripe, the members whose parent is outside, the newest last.
    fileprivate(set) var entries: [[Int]]
    /// The slots that its members have given to children outside.
    fileprivate(set) var exportCount = 0
    /// For each stripe, the child of the entry that has backups outside.
    var successors: [MemberID]
    /// The most exports that its uplink has carried.
    var provenExportCount = 0
    /// The last child that was put on trial, so that no search needs to read all exports; and the wait after a failure.
    var trialChild = MemberID.none
    var exportBackOff = TrialBackOff()
    var entryReplacedAt: Instant?
    /// The source's group feeds an entry.
    var usesGroup = false
    /// Until then its uplink counts as full.
    var congestionDeadline = Instant.zero
    /// Its links that were found long since one was last found short.
    var distantCount = 0
    fileprivate var reviewedAt: Instant?
    fileprivate var isQueued = false
}

/// The sites of one tree and the links that cross their uplinks. A site is its index here. It decides nothing.
struct SiteDirectory {
    /// A change is reviewed after this delay, and each site at most once in the interval.
    private static let reviewDelay = Nanoseconds.milliseconds(50)
    private static let reviewInterval = Nanoseconds.milliseconds(100)

    /// The sites that the source is in, each once. They have no uplink.
    var ofSource: [SiteID] = []
    /// The sites that receive a scaled rendition, by any of the stream's trees.
    var withScaledCopy: Set<SiteID> = []
    /// For a default site, the name that one of its members has given.
    private var names: [SiteID: SiteID] = [:]
    /// How many members share an uplink.
    var sharingCount = 0
    /// Some uplink has proved too slow.
    var hasSlowUplink = false
    /// How many sites are named or private.
    private var privateCount = 0
    private(set) var reviewDeadline: Instant?
    private let stripeCount: Int
    private var records: [SiteRecord] = []
    private var freeIndexes: [Int] = []
    private var indexOfID: [SiteID: Int] = [:]
    private var queue: [Int] = []

    init(stripeCount: Int) { self.stripeCount = stripeCount }

    subscript(site: Int) -> SiteRecord {
        _read { yield records[site] }
        _modify { yield &records[site] }
    }

    /// True if some member is behind the uplink of a site.
    var hasUplinks: Bool {
        sharingCount > 0 || hasSlowUplink
            || privateCount > ofSource.count { !$0.isPublic && indexOfID[$0] != nil }
    }

    func index(of id: SiteID) -> Int? { indexOfID[id] }

    func members(of id: SiteID) -> [Int] { indexOfID[id].map { records[$0].members } ?? [] }

    /// The site of a member that names none. A neighbour's name applies while that site has members.
    func resolve(_ id: SiteID) -> SiteID { names[id].flatMap { indexOfID[$0] == nil ? nil : $0 } ?? id }

    mutating func name(_ network: SiteID, as name: SiteID, limit: Int) {
        if names.count >= limit { names.removeAll() }
        names[network] = name
    }

    mutating func add(_ member: Int, to id: SiteID, _ members: inout MemberTable) {
        let site = indexOfID[id] ?? open(id)
        members[member].site.index = site
        members[member].site.position = records[site].members.count
        records[site].members.append(member)
    }

    private mutating func open(_ id: SiteID) -> Int {
        let record = SiteRecord(
            id: id, entries: Array(repeating: [], count: stripeCount),
            successors: Array(repeating: .none, count: stripeCount))
        let site = freeIndexes.popLast() ?? records.count
        if site == records.count { records.append(record) } else { records[site] = record }
        indexOfID[id] = site
        if !id.isPublic { privateCount += 1 }
        return site
    }

    mutating func remove(_ member: Int, _ members: inout MemberTable) {
        guard let site = members[member].site.index.take(), let last = records[site].members.popLast() else {
            return
        }
        if last != member {
            records[site].members[members[member].site.position] = last
            members[last].site.position = members[member].site.position
        }
        guard records[site].members.isEmpty else { return }
        indexOfID[records[site].id] = nil
        if !records[site].id.isPublic { privateCount -= 1 }
        freeIndexes.append(site)
    }

    /// A link from `parent` to `child` begins or ends.
    mutating func noteLink(
        from parent: Int, to child: Int, _ stripe: Int, exists: Bool, _ members: MemberTable, now: Instant
    ) {
        let sending = members[parent].site.index
        let receiving = members[child].site.index
        if let receiving, members[child].site.sharesUplink { requestReview(of: receiving, now: now) }
        if sending == receiving { return }
        if let sending { records[sending].exportCount += exists ? 1 : -1 }
        guard let receiving else { return }
        if exists {
            records[receiving].entries[stripe].append(child)
        } else {
            records[receiving].entries[stripe].removeAll { $0 == child }
        }
    }

    mutating func requestReview(of site: Int, now: Instant) {
        if exchange(&records[site].isQueued, with: true) { return }
        queue.append(site)
        reviewDeadline = reviewDeadline ?? now + Self.reviewDelay
    }

    mutating func takeDueReviews(now: Instant) -> [Int] {
        guard let deadline = reviewDeadline, deadline <= now else { return [] }
        var due: [Int] = []
        for site in exchange(&queue, with: []) {
            if records[site].reviewedAt.isWithin(Self.reviewInterval, before: now) {
                queue.append(site)
                continue
            }
            records[site].isQueued = false
            records[site].reviewedAt = now
            due.append(site)
        }
        reviewDeadline = queue.isEmpty ? nil : now + Self.reviewDelay
        return due
    }
}
