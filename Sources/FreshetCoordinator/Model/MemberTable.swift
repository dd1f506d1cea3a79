import FreshetCore
import FreshetWire

/// The members' records. Within the coordinator a member is its index here, which is reused after its removal.
struct MemberTable {
    private var records: [MemberRecord] = []
    private var freeIndexes: [Int] = []
    private var indexOfID: [MemberID: Int] = [:]
    private var indexOfConnection: [UInt32: Int] = [:]
    var source: Int?
    private(set) var standbys: [Int] = []
    /// Members that wait for the stream to start, oldest first.
    private(set) var waiting: [Int] = []
    /// Members that must reply to a ping, or reconnect, by a deadline.
    private(set) var watched: [Int] = []

    var count: Int { indexOfID.count }
    /// All indexes, those of removed members included.
    var indices: Range<Int> { records.indices }
    var ids: [MemberID] { indexOfID.keys.sorted() }

    /// A record is large, so it is not copied.
    subscript(member: Int) -> MemberRecord {
        @inline(__always) _read { yield records[member] }
        @inline(__always) _modify { yield &records[member] }
    }

    func index(of id: MemberID) -> Int? { indexOfID[id] }
    func index(ofConnection connection: UInt32) -> Int? { indexOfConnection[connection] }

    // MARK: Changes

    func unusedID(random: inout PRNG) -> MemberID {
        var id = MemberID.none
        while id == .none || indexOfID[id] != nil { id = MemberID(UInt32(random.below(1 << 32))) }
        return id
    }

    mutating func add(_ record: MemberRecord) -> Int {
        let member = freeIndexes.popLast() ?? records.count
        if member == records.count { records.append(record) } else { records[member] = record }
        indexOfID[record.id] = member
        if record.role == .standby { standbys.append(member) }
        return member
    }

    /// The record stays readable until the next ``add(_:)``.
    mutating func remove(_ member: Int) {
        records[member].isRemoved = true
        indexOfID[records[member].id] = nil
        standbys.removeAll { $0 == member }
        waiting.removeAll { $0 == member }
        if records[member].ping.isWatched { watched.removeAll { $0 == member } }
        freeIndexes.append(member)
    }

    mutating func connect(_ member: Int, by connection: UInt32) {
        records[member].connection = connection
        indexOfConnection[connection] = member
    }

    /// Returns the connection that `member` had.
    @discardableResult
    mutating func disconnect(_ member: Int) -> UInt32? {
        guard let connection = records[member].connection.take() else { return nil }
        indexOfConnection[connection] = nil
        return connection
    }

    mutating func addToWaiting(_ member: Int) {
        if records[member].isWaiting { return }
        records[member].isWaiting = true
        waiting.append(member)
    }

    mutating func takeWaiting() -> [Int] {
        for member in waiting { records[member].isWaiting = false }
        return exchange(&waiting, with: [])
    }

    mutating func watch(_ member: Int) {
        if records[member].ping.isWatched { return }
        records[member].ping.isWatched = true
        watched.append(member)
    }

    mutating func takeWatched() -> [Int] {
        for member in watched { records[member].ping.isWatched = false }
        return exchange(&watched, with: [])
    }

    // MARK: Pairs

    /// True if `child` probably has no route to `parent`. The source is tried in any case.
    func isApart(_ parent: Int, from child: Int) -> Bool {
        parent != source && records[parent].endpoint.isApart(from: records[child].endpoint)
    }

    /// True if both are behind one uplink.
    func shareSite(_ first: Int, _ second: Int) -> Bool {
        records[first].site.sharesUplink && records[first].site.index == records[second].site.index
    }

    func canReach(_ parent: Int, from child: Int) -> Bool {
        if shareSite(parent, child),
            records[parent].endpoint.privateAddress(for: records[child].endpoint) != nil
        {
            return true
        }
        if records[parent].site.separation?.cause == .unreachable
            || records[child].site.separation?.cause == .unreachable,
            records[parent].site.id == records[child].site.id
        {
            return false
        }
        return records[parent].endpoint.accepts(records[child].endpoint) && !isApart(parent, from: child)
    }

    func alternateAddress(of member: Int, for peer: Int) -> PeerAddress? {
        records[member].endpoint.alternateAddress(for: records[peer].endpoint)
    }

    /// The predicted RTT in microseconds; a guess by subnet while a coordinate is unknown.
    func roundTrip(_ a: Int, _ b: Int) -> Int32 {
        guard records[a].location.isKnown, records[b].location.isKnown else {
            return records[a].endpoint.address.subnet == records[b].endpoint.address.subnet ? 2_000 : 50_000
        }
        return records[a].location.coordinate.distance(to: records[b].location.coordinate)
    }

    /// The predicted one-way delay in microseconds, with a millisecond for forwarding.
    func hopDelay(_ a: Int, _ b: Int) -> Int64 { Int64(roundTrip(a, b) / 2) + 1_000 }
}
