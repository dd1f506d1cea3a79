import Testing

@testable import FreshetNet

@Suite struct ConnectionPlacesTests {
    private var places = ConnectionPlaces<Int>()

    init() { places.wanted = (placeCount: 100, reserveCount: 50) }

    /// Accepts connections up to the limit, and returns how many are open then.
    private mutating func fillReserve() -> Int {
        while places.canAccept { places.openCount += 1 }
        return places.openCount
    }

    /// Gives places to a proxy until it is refused.
    private mutating func fillPlaces() -> (count: Int, refusal: ConnectionPlaces<Int>.Decision) {
        var count = 0
        while true {
            let decision = places.take(for: nil)
            if case .refusal = decision { return (count, decision) }
            count += 1
        }
    }

    /// Lets connections stay idle while that is allowed, and returns their number.
    private mutating func fillWithIdle() -> Int {
        var count = 0
        while places.allowsIdle {
            places.beginIdle(count)
            count += 1
        }
        return count
    }

    @Test mutating func `the reserve remains when all places are taken`() {
        let taken = fillPlaces()
        #expect(taken == (100, .refusal(.connections)))
        let openCount = fillReserve()
        #expect(openCount == 150)
    }

    @Test(arguments: [(120, 105), (80, 70), (16, 12), (3, 0)])
    mutating func `scarce descriptors go to the reserve first`(descriptorCount: Int, placeCount: Int) {
        places.wanted.placeCount = 1000
        places.descriptorCount = descriptorCount
        let taken = fillPlaces()
        #expect(taken == (placeCount, .refusal(.openFiles)))
        let openCount = fillReserve()
        #expect(openCount == max(4, descriptorCount))
    }

    @Test mutating func `a small reserve remains when the process has taken the descriptors`() {
        _ = fillPlaces()
        places.descriptorCount = 60
        let openCount = fillReserve()
        #expect(openCount == 104)
    }

    @Test mutating func `one address leaves places to another`() throws {
        let office = try #require(SocketAddress("192.0.2.1", port: 1))
        let decisions = (0..<81).map { _ in places.take(for: office) }
        #expect(decisions.suffix(2) == [.place(evicting: nil), .refusal(.address)])
        let other = places.take(for: SocketAddress("192.0.2.2", port: 1))
        #expect(other == .place(evicting: nil))
    }

    @Test(arguments: [(256, 0), (1024, 384), (8192, 1000)])
    mutating func `idle connections leave scarce descriptors to a surge`(descriptorCount: Int, idleCount: Int)
    {
        places.wanted = (placeCount: 2000, reserveCount: 1024)
        places.descriptorCount = descriptorCount
        let count = fillWithIdle()
        #expect(count == idleCount)
    }

    @Test mutating func `idle connections get half of the places, and the oldest gives way first`() {
        let idleCount = fillWithIdle()
        #expect(idleCount == 50)
        places.endIdle(0)
        places.beginIdle(0)
        let decisions = (0..<101).map { _ in places.take(for: nil) }
        #expect(decisions[..<50].allSatisfy { $0 == .place(evicting: nil) })
        #expect(Array(decisions[50..<100]) == (Array(1..<50) + [0]).map { .place(evicting: $0) })
        #expect(decisions[100] == .refusal(.connections))
    }
}
