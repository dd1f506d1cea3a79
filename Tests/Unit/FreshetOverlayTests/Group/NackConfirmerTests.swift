import FreshetCore
import Testing

@testable import FreshetOverlay

struct NackConfirmerTests {
    /// How many confirmations the NACKs of `requesters` get when they come at once.
    private func count(_ requesters: [UInt32]) -> Int {
        let session = GroupSession.sample { $0.role = .source }
        var confirmer = NackConfirmer(session.configuration)
        var buffer = DatagramBuffer()
        var count = 0
        for requester in requesters {
            confirmer.noteNack(of: requester, now: .zero + .seconds(1))
            while buffer.write({ confirmer.write(into: &$0, in: session) }) != nil { count += 1 }
        }
        return count
    }

    @Test func `a few members that share a loss are all confirmed, and a crowd is rationed`() {
        #expect(count([1, 2, 3]) == 3)
        #expect(count(Array(1...1000)) == 8)
    }

    @Test func `a member that repeats its NACK leaves confirmations for the others`() {
        #expect(count(Array(repeating: 1, count: 100) + [2]) == 2)
    }
}
