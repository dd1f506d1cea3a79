import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

@Suite struct StreamNodeTests {
    private let bench = NodeBench()

    private func heartbeat(_ highest: Int, ssrc: UInt32 = 2, isBye: Bool = false) -> [UInt8] {
        ControlDatagram(
            ssrc: ssrc, highest: Int64(highest), count: 1, retransmits: true, isBye: isBye
        )
        .bytes
    }

    /// The source sends `numbers` to its tree and to the group, which `members` hear.
    private func send(_ numbers: Range<Int>, from source: NodeBench.Host?, to members: [NodeBench.Host])
        throws
    {
        for number in numbers {
            source?.originate(number)
            for member in members { member.receive(rtp(number), on: .media(0)) }
            try bench.run(2)
        }
    }

    /// Three wraps before the receivers join; and one more between their first packet and the heartbeat.
    @Test(arguments: [3 * 65_536 + 500, 4 * 65_536 - 150])
    func `a group receiver that joins after a sequence wrap has the same numbers as a tree viewer`(first: Int)
        throws
    {
        let source = bench.add(.source)
        try send(first..<first + 100, from: source, to: [])
        let (viewer, member) = (bench.add(.viewer), bench.add(groupCount: 1))
        try send(first + 100..<first + 200, from: source, to: [member])
        #expect(member.delivered.allSatisfy { $0.sourceSequence == nil })
        member.receive(heartbeat(first + 199), on: .control(0))
        try send(first + 200..<first + 300, from: source, to: [member])
        let wanted = (first + 200..<first + 300).map { Int64($0) }
        #expect(viewer.delivered.suffix(100).map(\.sourceSequence) == wanted)
        #expect(member.delivered.suffix(100).map(\.sourceSequence) == wanted)
        // The stages downstream see one epoch without a jump.
        let own = member.delivered.map(\.extendedSequence)
        #expect(own == Array(own[0]..<own[0] + 200) && member.delivered.allSatisfy { $0.epoch == 0 })
    }

    @Test func `only the source's own heartbeat tells its numbers, and a new source starts without them`()
        throws
    {
        let member = bench.add(groupCount: 1)
        try send(0..<2, from: nil, to: [member])
        member.receive(heartbeat(65_537, ssrc: 8), on: .control(0))
        member.receive(heartbeat(65_537), on: .control(0), from: PeerAddress(v4: 0xC000_0263, port: 4000))
        try send(2..<3, from: nil, to: [member])
        #expect(member.delivered.last?.sourceSequence == nil)
        member.receive(heartbeat(131_074), on: .control(0))
        try send(3..<4, from: nil, to: [member])
        #expect(member.delivered.last?.sourceSequence == 131_075)
        try bench.run(500)
        member.receive(rtp(9, ssrc: 8), on: .media(0))
        #expect(member.delivered.last?.epoch == 1 && member.delivered.last?.sourceSequence == nil)
    }

    @Test func `a node with a group and a tree delivers each packet once, whichever path brings it`() throws {
        let first = 2 * 65_536 + 9
        let source = bench.add(.source)
        let both = bench.add(.viewer, groupCount: 1)
        // Until the tree has named the source and its numbers, nothing of the group is taken.
        both.receive(rtp(first), on: .media(0))
        #expect(both.delivered.isEmpty && both.count(.foreign) == 1)
        try send(first..<first + 100, from: source, to: [])
        try send(first + 100..<first + 150, from: source, to: [both])
        #expect(both.count(.duplicates) == 50)
        // Each path loses every other packet.
        for number in first + 150..<first + 200 {
            let isByTree = number % 2 == 0
            try send(number..<number + 1, from: isByTree ? source : nil, to: isByTree ? [] : [both])
        }
        both.receive(rtp(first + 200, ssrc: 8), on: .media(0))
        // The tree tells the end; a BYE in the group does not.
        both.receive(heartbeat(first + 199, isBye: true), on: .control(0))
        try bench.run(600)
        #expect(both.delivered.map(\.extendedSequence) == (first..<first + 200).map { Int64($0) })
        #expect(both.delivered.allSatisfy { $0.sourceSequence == $0.extendedSequence && $0.epoch == 0 })
        let hasEnded = both.node.hasEnded
        #expect(!hasEnded && both.count(.foreign) == 2 && both.count(.sourceChanges) == 1)
    }

    @Test func `a tree viewer that misses the end of its stream ends, and knows the last packet`() throws {
        let source = bench.add(.source)
        try send(1..<50, from: source, to: [])
        let viewer = bench.add(.viewer)
        try send(50..<150, from: source, to: [])
        source.node.tree?.end()
        let end = StreamStateMessage(epoch: 2, hasEnded: true, highestSequence: 100_149, keyPeriod: 0)
        viewer.node.receive(.message(.streamState(end)), context: &viewer.context)
        // Only the coordinator is still heard.
        for _ in 0..<2 {
            viewer.context.now = viewer.context.now + .seconds(2)
            try viewer.node.advance(context: &viewer.context)
        }
        let status = viewer.node.status
        #expect(status.hasEnded && status.tree?.highest == 149 && status.tree?.run.newest == 100_149)
        // Its owner may keep it, as for an answer of the directory.
        #expect(viewer.node.nextDeadline ?? .distantFuture > viewer.context.now)
    }

    @Test func `a gap that another path has filled is not requested in the group`() throws {
        let member = bench.add(groupCount: 2)
        member.receive(rtp(0), on: .media(0))
        member.receive(heartbeat(0), on: .control(0))
        member.receive(rtp(2), on: .media(0))
        member.receive(rtp(1), on: .media(1))
        try bench.run(300)
        #expect(member.count(.requestsOut) == 0)
        member.receive(rtp(4), on: .media(0))
        try bench.run(300)
        #expect(member.count(.requestsOut) > 0)
    }

    @Test func `a lone packet far ahead does not make the real one a duplicate`() throws {
        let member = bench.add(groupCount: 1)
        try send(0..<10, from: nil, to: [member])
        member.receive(rtp(300), on: .media(0))
        try send(10..<310, from: nil, to: [member])
        #expect(member.delivered.count == 311 && member.count(.duplicates) == 0)
    }

    @Test func `a source that restarts with its old numbers on two paths is not dropped as duplicates`()
        throws
    {
        let member = bench.add(groupCount: 2)
        try send(0..<50, from: nil, to: [member])
        try bench.run(2_100)
        try send(0..<50, from: nil, to: [member])
        #expect(member.delivered.count == 100)
    }

    @Test func `a run of packets may be skipped, and the stream goes on behind it`() throws {
        let member = bench.add(groupCount: 1)
        try send(0..<10, from: nil, to: [member])
        member.receive(heartbeat(9), on: .control(0))
        let takesRuns = member.node.takesRuns
        try #require(takesRuns)
        member.node.passRun(
            10...499, byteCount: 200, from: SharedPacketCache(capacity: 8), lastArrival: bench.now)
        for number in [9, 10, 63, 64, 499, 500] { member.receive(rtp(number), on: .media(0)) }
        try bench.run(300)
        #expect(member.delivered.map(\.extendedSequence) == Array(0..<10) + [500])
        #expect(member.count(.duplicates) == 5 && member.count(.requestsOut) == 0)
    }
}
