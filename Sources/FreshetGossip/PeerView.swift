internal import FreshetCore
internal import FreshetWire

/// The few members that one member gossips with: a changing random sample of the room. Each has returned a cookie.
struct PeerView {
    /// A member that has shown that it receives at its address.
    struct Member {
        let address: PeerAddress
        /// Its cookie for our address.
        var cookie: UInt64
        /// See ``GossipMessage/group``.
        var group: UInt32
        var lastHeard: Instant
        /// Digests sent since it was last heard.
        var unansweredCount = 0

        /// It gets lines and digests. Any other gets only HELLO.
        var isLive: Bool { unansweredCount < 3 }
    }

    /// Members at most.
    static let limit = 32
    /// A silent member is forgotten after this long, unless no member is live.
    private static let silenceTimeout = Nanoseconds.seconds(60)

    private var members: [Member] = []
    private var cursor = 0
    /// The addresses that the user gave. They are greeted until they answer, and are not replaced.
    private let seeds: [PeerAddress]
    /// The last address heard of that has not been greeted. One that a seed has named goes first.
    private var candidate: (address: PeerAddress, isFromSeed: Bool)?
    /// For this many rounds more, every second digest goes to a seed. Members that join at the same time would otherwise
    /// fill their views with each other, and stay tied to the room by one link.
    private var joinRoundCount = 32

    /// A view that knows only `seeds`.
    init(seeds: [PeerAddress]) { self.seeds = seeds }

    /// Members that answer.
    var liveCount: Int { members.count(where: \.isLive) }

    private func index(of address: PeerAddress) -> Int? { members.firstIndex { $0.address == address } }

    private func isLive(_ address: PeerAddress) -> Bool {
        index(of: address).map { members[$0].isLive } ?? false
    }

    /// Notes a message with a valid cookie; true if its sender was not live. In a full view, a new member replaces a
    /// silent one, or else a random one.
    mutating func heard(_ member: Member, random: inout PRNG) -> Bool {
        if let index = index(of: member.address) {
            defer { members[index] = member }
            return !members[index].isLive
        }
        if members.count < PeerView.limit {
            members.insert(member, at: Int(random.below(UInt64(members.count + 1))))
            return true
        }
        let index = members.firstIndex { !$0.isLive } ?? Int(random.below(UInt64(members.count)))
        if !members[index].isLive || !seeds.contains(members[index].address) { members[index] = member }
        return true
    }

    /// Notes an address that `informant` has named, to be greeted later.
    mutating func consider(_ address: PeerAddress, namedBy informant: PeerAddress) {
        // Not a group, a broadcast, "this network", or another host's loopback.
        let isHost = address.v4.map { (1..<224).contains($0 >> 24) } ?? (address.high >> 56 != 0xFF)
        guard isHost, !address.isUnknown, address.port != 0, address.isIPv4 == informant.isIPv4,
            informant.isLoopback || !address.isLoopback, !isLive(address)
        else { return }
        let isFromSeed = seeds.contains(informant)
        if isFromSeed || candidate?.isFromSeed != true { candidate = (address, isFromSeed) }
    }

    /// The member that gets the next digest. They take turns, so that every cookie is renewed before it expires.
    mutating func nextPartner() -> Member? {
        if joinRoundCount > 0,
            let seed = members.firstIndex(where: { $0.isLive && seeds.contains($0.address) })
        {
            joinRoundCount -= 1
            if joinRoundCount % 2 == 0 {
                members[seed].unansweredCount += 1
                return members[seed]
            }
        }
        for _ in members.indices {
            cursor = (cursor + 1) % members.count
            guard members[cursor].isLive else { continue }
            members[cursor].unansweredCount += 1
            return members[cursor]
        }
        return nil
    }

    /// The addresses to greet in this round: at most one that was heard of, and one seed or member that is silent.
    mutating func addressesToGreet(now: Instant, random: inout PRNG) -> [PeerAddress] {
        let liveCount = liveCount
        if liveCount > 0 { members.removeAll { !$0.isLive && now - $0.lastHeard > PeerView.silenceTimeout } }
        var addresses: [PeerAddress] = []
        if let candidate, candidate.isFromSeed || liveCount < PeerView.limit || random.chance(1, in: 8) {
            addresses.append(candidate.address)
        }
        candidate = nil
        guard liveCount < 2 || random.chance(1, in: 4) else { return addresses }
        let silent = seeds.filter { index(of: $0) == nil } + members.filter { !$0.isLive }.map(\.address)
        return silent.isEmpty ? addresses : addresses + [silent[Int(random.below(UInt64(silent.count)))]]
    }

    /// The seeds that answer.
    var liveSeeds: [Member] { members.filter { $0.isLive && seeds.contains($0.address) } }

    /// At most `count` random live members that `isWanted`.
    func sample(_ count: Int, random: inout PRNG, where isWanted: (Member) -> Bool) -> [Member] {
        var pool = members.filter { $0.isLive && isWanted($0) }
        for index in 0..<min(count, pool.count) {
            pool.swapAt(index, index + Int(random.below(UInt64(pool.count - index))))
        }
        return Array(pool.prefix(count))
    }
}
