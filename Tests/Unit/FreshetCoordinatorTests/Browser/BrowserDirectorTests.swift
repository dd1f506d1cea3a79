import FreshetCore
import Testing

@testable import FreshetCoordinator

@Suite struct BrowserDirectorTests {
    private var director = BrowserDirector()
    private var now = Instant.zero + .seconds(1000)
    /// The links that the pages have been told of.
    private var links: [Int: (parent: Int, child: Int)] = [:]
    private var madeCount = 0
    private var present: [Int] = []
    private var blocked: Set<Int> = []
    private var frozen: Set<Int> = []

    /// Lets the pages do as they are told.
    private mutating func obey() {
        var (parent, new) = (0, [Int]())
        for (page, instruction) in director.takeOutput() {
            switch instruction {
            case .accept: parent = page
            case .connect(let link, _):
                links[link] = (parent, page)
                new.append(link)
            case .close(let link): links[link] = nil
            }
        }
        madeCount += new.count
        for link in new {
            guard let (parent, child) = links[link], !frozen.contains(child) else { continue }
            #expect(director.route(.description, on: link, from: child) == parent)
            if frozen.contains(parent) { continue }
            #expect(director.route(.description, on: link, from: parent) == child)
            if blocked.isDisjoint(with: [parent, child]) { director.noteOpen(link, by: child) }
        }
    }

    private mutating func join(_ pages: some Sequence<Int>, group: String = "a", forwards: Bool = true) {
        for page in pages {
            director.join(page, group: group, forwards: forwards, at: now)
            present.append(page)
            obey()
        }
    }

    private mutating func remove(_ page: Int) {
        director.remove(page, at: now)
        present.removeAll { $0 == page }
        obey()
    }

    private mutating func pass(seconds: Int) {
        for _ in 0..<seconds {
            now = now + .seconds(1)
            director.advance(to: now)
            for page in present where !frozen.contains(page) { director.noteReport(of: page, at: now) }
            obey()
        }
    }

    private mutating func fail(_ failure: BrowserDirector.Failure, child: Int) throws -> Int? {
        let link = try #require(links.first { $0.value.child == child }).key
        defer { obey() }
        return director.noteFailure(failure, of: link, by: child, at: now)
    }

    private func children(of page: Int) -> [Int] {
        links.values.filter { $0.parent == page }.map(\.child).sorted()
    }

    /// The pages that take the stream from the gateway.
    private var unfed: [Int] {
        present.filter { if case .child = director.position(of: $0) { false } else { true } }
    }

    @Test mutating func `one copy serves 341 pages, the oldest nearest to the gateway`() {
        join(1...341)
        #expect(
            unfed == [1] && children(of: 1) == [2, 3, 4, 5]
                && director.position(of: 341) == .child(of: 85, depth: 4))
        join([342])
        #expect(unfed == [1, 342])
    }

    @Test mutating func `groups do not meet`() {
        join([1, 3], group: "a")
        join([2, 4], group: "b")
        #expect(children(of: 1) == [3] && children(of: 2) == [4])
        director.join(3, group: "b", forwards: true, at: now)
        obey()
        #expect(children(of: 1).isEmpty && children(of: 2) == [3, 4])
    }

    @Test mutating func `a leaf replaces a parent that leaves, and no other link changes`() {
        join(1...100)
        madeCount = 0
        remove(2)
        #expect(madeCount == 5 && unfed == [1] && children(of: 26) == [6, 7, 8, 9])
        remove(1)
        #expect(madeCount == 9 && unfed == [27])
    }

    @Test mutating func `a site that shrinks returns to one copy`() {
        join(1...700)
        #expect(unfed.count == 3)
        for page in stride(from: 1, through: 700, by: 2).prefix(345) { remove(page) }
        #expect(unfed.count == 2)
        for page in present.prefix(20) { remove(page) }
        #expect(unfed.count == 1)
    }

    @Test mutating func `pages that do not forward wait for one that does, and give way to it`() {
        join(1...6, forwards: false)
        #expect(links.isEmpty)
        join([7, 8])
        #expect(unfed == [7] && (1...6).allSatisfy { children(of: $0).isEmpty })
        remove(7)
        remove(8)
        #expect(links.isEmpty && unfed.count == 6)
    }

    @Test mutating func `signals go to the other end only, in order and up to a limit`() {
        director.join(1, group: "a", forwards: true, at: now)
        for page in [2, 3] { director.join(page, group: "a", forwards: true, at: now) }
        let early = [
            director.route(.description, on: 1, from: 1), director.route(.candidate, on: 1, from: 2),
        ]
        let strangers = [
            director.route(.description, on: 1, from: 3), director.route(.description, on: 9, from: 2),
        ]
        #expect(early + strangers == [nil, nil, nil, nil])
        director.noteOpen(1, by: 2)
        #expect(director.position(of: 2) == .connecting)
        let offers = (0..<2).map { _ in director.route(.description, on: 1, from: 2) }
        let candidates = (0..<20).compactMap { _ in director.route(.candidate, on: 1, from: 2) }
        #expect(offers == [1, nil] && candidates == Array(repeating: 1, count: 16))
        #expect(director.noteFailure(.forged, of: 1, by: 3, at: now) == nil)
    }

    @Test mutating func `a slow parent has no children for a while, and a forger never again`() throws {
        join(1...3)
        #expect(try fail(.late, child: 2) == 1)
        #expect(try fail(.forged, child: 3) == 2)
        #expect(unfed == [3] && children(of: 3) == [1, 2])
        pass(seconds: 3600)
        director.join(2, group: "a", forwards: true, at: now)
        remove(3)
        join(4...20)
        #expect(unfed == [1] && children(of: 2).isEmpty)
    }

    @Test mutating func `when all parents are late at once, few are replaced`() throws {
        join(1...100)
        madeCount = 0
        let culprits = try (30...100).compactMap { try fail(.late, child: $0) }
        #expect(culprits.count == 3 && madeCount <= 18)
        pass(seconds: 5)
        #expect(try fail(.late, child: 100) != nil)
    }

    @Test mutating func `a page keeps its link when it may forward again`() throws {
        join(1...30)
        let culprit = try #require(try fail(.late, child: 30))
        pass(seconds: 5)
        let position = director.position(of: culprit)
        madeCount = 0
        pass(seconds: 60)
        #expect(madeCount == 0 && director.position(of: culprit) == position)
    }

    @Test mutating func `a page that blames every parent is at fault itself`() throws {
        join(1...30)
        var culprits: [Int?] = []
        for _ in 0..<4 { culprits.append(try fail(.forged, child: 30)) }
        #expect(
            !culprits.prefix(3).contains(30) && culprits[3] == 30 && director.position(of: 30) == .gateway)
    }

    @Test mutating func `where nothing connects, all stop trying`() {
        blocked = Set(1...50)
        join(1...50)
        pass(seconds: 600)
        #expect(links.isEmpty && present.allSatisfy { director.position(of: $0) == .unreachable })
        #expect(madeCount < 50 * 12, "\(madeCount)")
        madeCount = 0
        pass(seconds: 3600)
        #expect(madeCount == 0)
    }

    @Test(arguments: [1, 2, 7]) mutating func `one page without UDP does not hold up the others`(page: Int) {
        blocked = [page]
        join(1...30)
        pass(seconds: 20)
        #expect(unfed.count == 2)
        pass(seconds: 200)
        #expect(unfed.count == 2 && director.position(of: page) == .unreachable && links.count == 28)
    }

    @Test mutating func `a parent that no child reaches is passed over, though its own link is open`() {
        join(1...5)
        blocked = [2]
        join([6])
        pass(seconds: 30)
        #expect(!unfed.contains(6) && children(of: 2).isEmpty)
    }

    @Test mutating func `a frozen page is left out until it reports again`() {
        frozen = [1]
        join(1...5)
        pass(seconds: 600)
        #expect(unfed.count == 2 && links.count == 3)
        frozen = []
        pass(seconds: 1)
        #expect(unfed.count == 1)
    }

    @Test(arguments: 1...4) mutating func `any sequence of events leaves sound trees`(seed: UInt64) throws {
        var random = PRNG(seed: seed)
        var leaves: Set<Int> = []
        for page in 1...1500 {
            if random.chance(seed * seed, in: 20) { leaves.insert(page) }
            join([page], forwards: !leaves.contains(page))
            let victim = present[Int(random.below(UInt64(present.count)))]
            if random.chance(page < 700 ? 1 : 4, in: 4) { remove(victim) }
            if random.chance(1, in: 10), !unfed.contains(victim), present.contains(victim) {
                _ = try fail(.slow, child: victim)
            }
            guard page % 50 == 0 else { continue }
            pass(seconds: 5)
            let counts = links.values.reduce(into: [Int: Int]()) { $0[$1.parent, default: 0] += 1 }
            #expect(counts.values.allSatisfy { $0 <= 4 } && leaves.isDisjoint(with: counts.keys))
            let isSound = present.allSatisfy { page in
                guard case .child(let parent, let depth) = director.position(of: page) else { return true }
                if case .child(_, let above) = director.position(of: parent) {
                    return depth == above + 1 && depth <= 4
                }
                return depth == 1 && director.position(of: parent) == .gateway
            }
            #expect(isSound && links.count == present.count - unfed.count)
        }
        for page in present { remove(page) }
        #expect(links.isEmpty)
    }
}
