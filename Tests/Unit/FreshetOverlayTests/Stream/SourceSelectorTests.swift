import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct SourceSelectorTests {
    private let first = PeerAddress(v4: 0, port: 1001)
    private let second = PeerAddress(v4: 0, port: 1002)

    private func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(1_000 + milliseconds) }

    /// A selector that follows `first` with SSRC 2, one packet a millisecond up to `milliseconds`.
    private func follower(until milliseconds: Int64) -> SourceSelector {
        var selector = SourceSelector()
        #expect(selector.judge(first, 2, at(0)) == .newSource)
        for time in 1...milliseconds {
            let isChosen = selector.isChosen(first, 2, at(time))
            #expect(isChosen)
        }
        return selector
    }

    @Test func `nobody is chosen before a valid packet`() {
        var selector = SourceSelector()
        let isChosen = (selector.isChosen(first, 0, at(0)), selector.isChosen(first, 2, at(0)))
        #expect(!isChosen.0 && !isChosen.1)
        #expect(selector.judge(first, 2, at(1)) == .newSource)
        #expect(selector.ssrc == 2 && selector.sender == first)
    }

    @Test func `whose repair was heard first gives way to the source itself`() {
        var selector = SourceSelector()
        #expect(selector.judge(second, 2, at(0), isRepair: true) == .newSource)
        #expect(selector.judge(first, 4, at(1)) == .foreign(isNews: true))
        #expect(selector.judge(first, 2, at(1)) == .newSource)
        #expect(selector.judge(second, 2, at(2), isRepair: true) == .foreign(isNews: false))
        #expect(selector.sender == first)
    }

    @Test func `while the first sends, others are foreign and told once a minute`() {
        var selector = follower(until: 200)
        #expect(selector.judge(second, 2, at(201)) == .foreign(isNews: true))
        #expect(selector.judge(first, 4, at(202)) == .foreign(isNews: false))
        for time: Int64 in stride(from: 203, to: 60_201, by: 50) {
            let isChosen = selector.isChosen(first, 2, at(time))
            #expect(isChosen)
            #expect(selector.judge(second, 2, at(time)) == .foreign(isNews: false))
        }
        #expect(selector.judge(second, 2, at(60_201)) == .foreign(isNews: true))
        #expect(selector.sender == first)
    }

    @Test func `after a silence of eight pauses, 100 ms at least, the next is chosen as a new epoch`() {
        var selector = follower(until: 200)
        #expect(selector.judge(second, 8, at(300)) == .foreign(isNews: true))
        #expect(selector.judge(second, 8, at(301)) == .newSource)
        #expect(selector.ssrc == 8 && selector.sender == second)
        let isOld = selector.isChosen(first, 2, at(302))
        #expect(!isOld)
    }

    @Test func `a slow source may be silent for longer, 2 s at most`() {
        var selector = SourceSelector()
        #expect(selector.judge(first, 2, at(0)) == .newSource)
        for count: Int64 in 1...100 { _ = selector.isChosen(first, 2, at(count * 900)) }
        #expect(selector.judge(second, 2, at(90_000 + 2_000)) == .foreign(isNews: true))
        #expect(selector.judge(second, 2, at(90_000 + 2_001)) == .newSource)
    }

    @Test func `a source that sends in bursts has not gone between them`() {
        var selector = SourceSelector()
        #expect(selector.judge(first, 2, at(0)) == .newSource)
        for burst: Int64 in 1...10 {
            for _ in 0..<40 {
                let isChosen = selector.isChosen(first, 2, at(burst * 250))
                #expect(isChosen)
            }
            #expect(selector.judge(second, 8, at(burst * 250 + 240)) != .newSource)
        }
        #expect(selector.sender == first)
    }

    @Test func `who filled a pause gives the source its place back, and fills no more`() {
        var selector = follower(until: 200)
        #expect(selector.judge(second, 8, at(320)) == .newSource)
        #expect(selector.judge(first, 4, at(340)) == .foreign(isNews: true))
        #expect(selector.judge(first, 2, at(340)) == .newSource)
        #expect(selector.ssrc == 2 && selector.sender == first)
        // Nor has it a place to come back to itself.
        #expect(selector.judge(second, 8, at(341)) != .newSource)
        #expect(selector.judge(second, 8, at(2_340)) != .newSource)
        #expect(selector.judge(second, 8, at(2_341)) == .newSource)
    }

    @Test func `several that fill one pause take nothing from the source either`() {
        var selector = follower(until: 200)
        let third = PeerAddress(v4: 0, port: 1003)
        #expect(selector.judge(second, 8, at(320)) == .newSource)
        #expect(selector.judge(third, 8, at(500)) == .newSource)
        #expect(selector.judge(first, 2, at(510)) == .newSource)
    }

    @Test func `who comes back later than 2 s finds its place taken`() {
        var selector = follower(until: 200)
        #expect(selector.judge(second, 8, at(320)) == .newSource)
        let isChosen = selector.isChosen(second, 8, at(2_320))
        #expect(isChosen)
        #expect(selector.judge(first, 2, at(2_321)) == .foreign(isNews: true))
    }

    @Test func `a BYE is not the last word while a source pauses without SSRC, or may come back`() {
        var selector = follower(until: 200)
        #expect(!selector.mayGoOn(at(201), hasSSRC: true))
        #expect(selector.mayGoOn(at(300), hasSSRC: false))
        #expect(!selector.mayGoOn(at(301), hasSSRC: false))
        #expect(selector.judge(second, 8, at(320)) == .newSource)
        #expect(selector.mayGoOn(at(2_320), hasSSRC: true))
        #expect(!selector.mayGoOn(at(2_321), hasSSRC: true))
    }

    @Test func `the same sender with a new SSRC is a new source once the old is silent`() {
        var selector = follower(until: 200)
        #expect(selector.judge(first, 6, at(400)) == .newSource)
        #expect(selector.ssrc == 6)
        // The old one is not coming back: what still comes of it was late.
        #expect(selector.judge(first, 2, at(401)) != .newSource)
    }

    @Test func `arrivals out of order count as no silence`() {
        var selector = follower(until: 200)
        let isChosen = selector.isChosen(first, 2, at(100))
        #expect(isChosen)
        #expect(selector.judge(second, 2, at(250)) == .foreign(isNews: true))
    }

    @Test func `control is taken from any port of the chosen host`() throws {
        var selector = SourceSelector()
        let host = try #require(PeerAddress("127.0.0.1:5004"))
        #expect(!selector.isChosenHost(host))
        #expect(selector.judge(host, 2, at(0)) == .newSource)
        #expect(selector.isChosenHost(PeerAddress(high: host.high, low: host.low, port: 9)))
        #expect(try !selector.isChosenHost(#require(PeerAddress("127.0.0.2:5004"))))
    }
}

extension SourceSelector {
    fileprivate enum Verdict: Equatable {
        case newSource
        case foreign(isNews: Bool)
    }

    /// What becomes of a packet that is not the chosen source's, where there is no probation and no standby.
    fileprivate mutating func judge(
        _ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant, isRepair: Bool = false
    ) -> Verdict {
        guard admits(sender, ssrc, arrival, isRepair: isRepair) else {
            return .foreign(isNews: isNews(sender, arrival))
        }
        choose(sender, ssrc, arrival, isRepair: isRepair, since: arrival)
        return .newSource
    }
}
