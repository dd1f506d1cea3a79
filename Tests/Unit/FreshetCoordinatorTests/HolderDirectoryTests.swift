import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

struct HolderDirectoryTests {
    private struct Bench {
        var directory = HolderDirectory(awaitsNext: true)

        mutating func hold(
            _ connection: UInt32, at seen: String, told: String? = nil, epoch: UInt32 = 2,
            _ range: ClosedRange<Int64> = 100...900, isLive: Bool = true, isSource: Bool = false,
            site: SiteID? = nil
        ) {
            var message = HoldsMessage()
            message.address = PeerAddress("\(told ?? seen):7410")
            (message.key, message.isSource) = (SipKey(low: UInt64(connection), high: 0), isSource)
            message.holdings = [Holding(epoch: epoch, first: range.lowerBound, last: range.upperBound)]
            (message.holdings[0].isLive, message.holdings[0].began) = (isLive, Int64(epoch))
            directory.admit(connection, from: PeerAddress("\(seen):1")!, site: site)
            directory.receive(.holds(message), from: connection)
        }

        mutating func locate(at seen: String = "192.0.2.99", from: Int64 = 0) -> HoldersMessage {
            directory.admit(99, from: PeerAddress("\(seen):1")!)
            directory.receive(.locate(epoch: 0, from: from), from: 99)
            return directory.takeOutput().last?.message ?? HoldersMessage()
        }
    }

    @Test(
        "Peers come before the source, those that reach furthest back first, each with an admission token under its own key"
    )
    func order() throws {
        var bench = Bench()
        bench.directory.follow(epoch: 2, highest: 900, hasEnded: false)
        bench.hold(1, at: "192.0.2.1", isSource: true)
        for number in 2...20 {
            bench.hold(UInt32(number), at: "192.0.2.\(number)", Int64(500 - number)...900)
        }
        let holders = try #require(bench.locate().holders)
        #expect(holders.map { $0.address.low & 0xFF } == [20, 19, 18, 17, 16, 15, 14, 13, 1])
        #expect(
            holders.allSatisfy {
                $0.admissionToken.isGenuine(key: SipKey(low: $0.address.low & 0xFF, high: 0))
            })
        bench.directory.remove(20)
        #expect(bench.locate().holders?.first?.holding.first == 481)
    }

    @Test("A holder's own word on its address counts only in its own network")
    func addresses() {
        var bench = Bench()
        bench.hold(1, at: "192.0.2.1", told: "10.0.0.5")
        bench.hold(2, at: "192.0.2.2", told: "127.0.0.1")
        #expect(bench.locate().holders?.map(\.address.description) == ["192.0.2.1:7410"])
        #expect(bench.locate(at: "192.0.2.1").holders?.map(\.address.description) == ["10.0.0.5:7410"])
    }

    @Test("Without a source, the latest epoch that is held is the stream, and it ends where its holders do")
    func finished() {
        var bench = Bench()
        #expect(bench.locate().epoch == 0)
        bench.hold(1, at: "192.0.2.1", epoch: 2, isLive: false)
        bench.hold(2, at: "192.0.2.2", epoch: 4, 5...50, isLive: false)
        let answer = bench.locate()
        #expect(answer.epoch == 4 && answer.hasEnded && answer.highest == 50 && answer.holders?.count == 1)
        bench.hold(3, at: "192.0.2.3", epoch: 4, 5...60)
        #expect(!bench.locate().hasEnded)
    }

    @Test(
        "Clients hear of a stream's start and end; its first number is known only from a source that is new")
    func news() {
        for isNew in [true, false] {
            var bench = Bench()
            _ = bench.locate()
            var join = JoinMessage()
            join.resuming = isNew ? .none : MemberID(7)
            bench.directory.noteSource(join)
            for (highest, hasEnded) in [(100, false), (200, false), (300, true)] {
                bench.directory.follow(epoch: 2, highest: Int64(highest), hasEnded: hasEnded)
            }
            let told = bench.directory.takeOutput().map(\.message)
            #expect(told.map(\.highest) == [100, 300] && told.map(\.hasEnded) == [false, true])
            #expect(told.last?.first == (isNew ? 100 : nil))
        }
    }

    @Test func `peers in the site come first, and behind a full uplink nobody else is named`() throws {
        var bench = Bench()
        func locate(isUplinkFull: Bool) -> [UInt64]? {
            bench.directory.receive(.locate(epoch: 0, from: 0), from: 99, isUplinkFull: isUplinkFull)
            return bench.directory.takeOutput().last?.message.holders?.map { $0.address.low & 0xFF }
        }
        bench.directory.admit(99, from: try #require(PeerAddress("192.0.2.99:1")), site: .named("oslo"))
        bench.hold(1, at: "192.0.2.1")
        #expect(locate(isUplinkFull: true) == nil)
        bench.hold(2, at: "192.0.2.2", 800...900, site: .named("oslo"))
        #expect(locate(isUplinkFull: false) == [2, 1])
        #expect(locate(isUplinkFull: true) == [2])
    }

    @Test("Of two followers that serve, only the later one may follow the other")
    func followers() {
        var bench = Bench()
        bench.directory.follow(epoch: 2, highest: 900, hasEnded: false)
        bench.hold(1, at: "192.0.2.1")
        bench.hold(2, at: "192.0.2.2")
        let areLive = [1, 2].map { (requester: UInt32) in
            bench.directory.receive(.locate(epoch: 2, from: 500), from: requester)
            return bench.directory.takeOutput().last?.message.holders?.map(\.holding.isLive)
        }
        #expect(areLive == [[false], [true]])
    }
}
