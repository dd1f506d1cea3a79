import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

/// The rules that the office sweep does not reach. Every stream has 1 Mbit/s.
@Suite final class SiteNodeTests {
    private let node = SiteNode(firstLink: 1)
    private var now = Instant.zero + .seconds(1000)
    private var pages: [Int] = []
    private var sentTotal = 0

    private var granted: [Int] { pages.filter { node.grant(of: $0) != nil } }

    @discardableResult
    private func add(
        _ mode: PeerRequest.Mode, channel: Int = 1, followsBudget: Bool = true, parent: Int? = nil,
        children: [Int] = []
    ) -> [SiteNode.Output] {
        let share = PeerRequest.Share(
            mode: mode, followsBudget: followsBudget, parentLink: parent, childLinks: children)
        let page = node.add(
            share, channel: channel, address: PeerAddress(high: 0, low: 1, port: 1), mayShare: true, at: now)
        var selection = PageSelection()
        selection.transcoding = "off"
        selection.current = .source
        selection.rate = 125_000
        _ = node.select(selection, offers: [], for: page, at: now)
        pages.append(page)
        return node.advance(to: now).filter { $0 != .wake }
    }

    /// All pages report, and the `fed` ones get their chunks at once.
    private func pass(seconds: Int, fed: [Int] = [], also request: (PeerRequest, page: Int)? = nil) {
        for _ in 0..<seconds * 2 {
            now = now + .milliseconds(500)
            sentTotal += 1000
            for page in fed {
                node.noteSent(1000, total: sentTotal, dueAt: now, to: page, at: now)
                node.handle(.received(byteCount: sentTotal), from: page, at: now)
            }
            for page in pages { node.handle(.report(PeerRequest.Report()), from: page, at: now) }
            if let request { node.handle(request.0, from: request.page, at: now) }
            _ = node.advance(to: now)
        }
    }

    @Test func `a stated limit is one budget for all channels, and follows a reload`() {
        node.setLimit(bitsPerSecond: 2_500_000)
        for channel in 1...3 { add(.forward, channel: channel) }
        #expect(granted == [1, 2] && node.uplinkState == .full && node.position(of: 3).state == .waiting)
        node.setLimit(bitsPerSecond: 1)
        pass(seconds: 1)
        #expect(granted == [1])
        node.setLimit(bitsPerSecond: .max)
        pass(seconds: 3)
        #expect(granted == [1, 2, 3] && node.uplinkState == .open)
    }

    @Test func `a page that acknowledges nothing holds up nobody`() {
        for _ in 1...2 { add(.declined) }
        node.noteSent(1000, total: 1000, dueAt: now, to: 1, at: now)
        pass(seconds: 5)
        #expect(granted == [1, 2] && node.uplinkState == .open)
    }

    @Test func `pages without the feature take their copies, and meet only each other`() {
        node.setLimit(bitsPerSecond: 1)
        add(.forward)
        #expect(add(.forward, followsBudget: false).isEmpty)
        #expect(add(.forward, followsBudget: false).first == .send(.instruction(.accept(1)), to: 2))
        #expect(granted == [1, 2, 3])
    }

    @Test func `links from an earlier connection are kept, in whatever order their ends return`() {
        let outputs =
            add(.forward, parent: 91) + add(.forward, parent: 90, children: [91])
            + add(.forward, children: [90])
        #expect(
            outputs.isEmpty && granted == [3] && pages.map { node.position(of: $0).parent } == [2, 3, nil])
    }

    @Test func `claims that make a cycle or cross channels are given up`() {
        add(.forward, parent: 90, children: [91])
        add(.forward, parent: 91, children: [90])
        add(.forward, channel: 2, children: [92])
        add(.forward, channel: 3, parent: 92)
        pass(seconds: 17)
        #expect(pages.map { node.position(of: $0).state } == [.gateway, .peer, .gateway, .gateway])
    }

    @Test(arguments: [true, false])
    func `a parent that starves its child is replaced only if it has the stream`(hasStream: Bool) {
        add(.forward, children: [90])
        add(.forward, parent: 90)
        pass(seconds: 5, fed: hasStream ? [1] : [], also: (.starved(link: 90), 2))
        #expect(node.position(of: 2).state == (hasStream ? .gateway : .peer))
    }

    @Test func `a page leaves a rendition as soon as it is no longer offered`() throws {
        add(.forward)
        var selection = PageSelection()
        selection.wanted = try #require(Rendition(height: 360))
        let offers = [
            RenditionOffer(.source, kilobits: 1000), RenditionOffer(selection.wanted, kilobits: 300),
        ]
        #expect(node.select(selection, offers: offers, for: 1, at: now) == selection.wanted)
        #expect(node.select(selection, offers: [], for: 1, at: now) == .source)
    }
}
