import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupDigestWriterTests {
    @Test("Each interval's digests cover all gaps, and the timer stops with the last gap")
    func intervals() {
        let session = GroupSession.sample { $0.upstream = Peer(9) }
        var gaps = GroupGaps(capacity: 4)
        for sequence in [5, 2000] as [Int64] { _ = gaps.append(.sample(.segment, sequence: sequence)) }
        var writer = GroupDigestWriter()
        writer.start(at: .zero)
        for (time, bases) in [(0, [5, 2000]), (20, [2000]), (40, [])] as [(Int64, [Int64])] {
            let now = Instant.zero + .milliseconds(time)
            #expect(writer.deadline == now)
            let sent = (0..<3).compactMap { _ in
                GroupMessages { writer.write(gaps, highest: 2001, into: &$0, in: session, now: now) }
            }
            #expect(sent.compactMap(\.digest?.base) == bases)
            #expect(sent.allSatisfy { $0.destination == .peer(Peer(9)) })
            if !bases.isEmpty { gaps.close(0) }
        }
        #expect(writer.deadline == nil)
    }
}
