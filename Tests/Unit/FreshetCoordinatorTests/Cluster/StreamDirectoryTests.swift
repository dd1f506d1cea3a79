import FreshetCoordinator
import Testing

struct StreamDirectoryTests {
    @Test("Streams spread evenly, up to each coordinator's limit")
    func spread() throws {
        var directory = StreamDirectory()
        directory.coordinators = (1...3).map { .init(address: "host\($0):7400", lease: $0) }
        for number in 0..<30 {
            let owner = try #require(directory.leastLoaded(for: "s\(number)", limit: 10))
            directory.streams["s\(number)"] = .init(owner: owner, revision: 1)
        }
        #expect((1...3).map { directory.streams(of: $0).count } == [10, 10, 10])
        #expect(directory.leastLoaded(for: "more", limit: 10) == nil)
        #expect(Set((0..<30).map { directory.leastLoaded(for: "t\($0)", limit: 11)?.lease }).count == 3)
    }
}
