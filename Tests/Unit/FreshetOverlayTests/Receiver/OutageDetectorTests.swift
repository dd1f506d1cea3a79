import FreshetCore
import FreshetOverlay
import Testing

struct OutageDetectorTests {
    /// The first cause that a member of a running stream sees within a minute, and after how many seconds.
    private func watch(_ change: (inout TreeStatus, Instant) -> Void) -> (
        cause: OutageDetector.Cause, second: Int
    )? {
        var (detector, tree) = (OutageDetector(), TreeStatus())
        (tree.run.epoch, tree.announced, tree.hasParentOffer) = (2, 1000, true)
        for second in 0..<60 {
            let now = Instant.zero + .seconds(Int64(100 + second))
            change(&tree, now)
            if let cause = detector.review(tree, now: now) { return (cause, second) }
        }
        return nil
    }

    @Test(
        "A pause of the source is no outage, whether or not the member has had packets",
        arguments: [nil, 1000] as [Int64?])
    func pause(highest: Int64?) {
        #expect(watch { tree, now in (tree.highest, tree.lastDatagramAt) = (highest, now) } == nil)
    }

    @Test("Nor is waiting for a source, or a group that delivers while the parent is parked")
    func waiting() {
        #expect(watch { tree, _ in tree.run.epoch = 0 } == nil)
        #expect(watch { tree, now in tree.highest = now.nanoseconds } == nil)
    }

    @Test(
        "Two seconds without a datagram are one, at the start and in mid-stream",
        arguments: [nil, 1000] as [Int64?])
    func blocked(highest: Int64?) throws {
        let found = try #require(watch { tree, _ in tree.highest = highest })
        #expect(found == (.noUDP, 2))
    }

    @Test("So are eight seconds of datagrams without media while the stream goes on")
    func withheld() throws {
        let found = try #require(
            watch { tree, now in (tree.announced, tree.lastDatagramAt) = (now.nanoseconds, now) })
        #expect(found == (.noMedia, 8))
    }

    @Test(
        "A newcomer to a site has time to try parents inside and outside", arguments: [nil, 1000] as [Int64?])
    func inSite(highest: Int64?) throws {
        let found = watch { tree, _ in
            tree.highest = highest
            tree.sharesUplink = true
        }
        #expect(try #require(found) == (.noUDP, highest == nil ? 5 : 2))
    }

    @Test func `the silence of a member that waits for a slot is not put down to UDP`() throws {
        #expect(try #require(watch { tree, _ in tree.isUnserved = true }) == (.noMedia, 8))
        let served = watch { tree, now in tree.isUnserved = now < .zero + .seconds(104) }
        #expect(try #require(served) == (.noUDP, 5))
    }
}
