import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct NackBackoffWindowTests {
    /// The longest of 50 back-offs, rounded up to RTTs.
    private func size(of window: NackBackoffWindow, round: UInt8 = 0, slack: Nanoseconds = .seconds(9))
        -> Int64?
    {
        var session = GroupSession.sample()
        let waits = (0..<50).map { _ in
            window.draw(.group, round: round, wasNacked: false, slack: slack, in: &session)
        }
        return waits.max().map { ($0.count - 1) / 100_000_000 + 1 }
    }

    @Test("The window is six RTTs, doubles with each round, and shrinks to three near the deadline")
    func sizes() {
        #expect(size(of: NackBackoffWindow()) == 6)
        #expect(size(of: NackBackoffWindow(), round: 1) == 12)
        #expect(size(of: NackBackoffWindow(), slack: .milliseconds(200)) == 3)
    }

    @Test("In a large routed group, no back-off ends before the designated requester's NACK is confirmed")
    func offset() {
        var session = GroupSession.sample()
        session.path.noteSource(isLocal: false, confirms: true)
        session.note(.sample(.hasGroupRequester, roundTrip: 100_000))
        let waits = (0..<20_000).map { _ in
            NackBackoffWindow().draw(.group, round: 0, wasNacked: false, slack: .seconds(9), in: &session)
        }
        #expect(waits.allSatisfy { (.milliseconds(100) ... .milliseconds(700)).contains($0) })
    }

    @Test(arguments: [(1, true), (12, false)] as [(UInt8, Bool)])
    func `many NACKs show a larger group only if they are no retries`(rounds: UInt8, grows: Bool) {
        var session = GroupSession.sample()
        var window = NackBackoffWindow()
        var gap = GroupGap.sample(.group)
        gap.heard = 12
        gap.rounds = rounds
        let size = session.size.value
        window.noteRound(of: gap, in: &session)
        #expect((session.size.value > size) == grows)
    }

    @Test("A loss that nobody NACKed halves the window, and a NACK restores it")
    func halving() {
        var session = GroupSession.sample()
        var (window, gap) = (NackBackoffWindow(), GroupGap.sample(.group))
        window.noteLoss(of: gap, in: session)
        #expect(size(of: window) == 3)
        gap.heard = 1
        window.noteRound(of: gap, in: &session)
        #expect(size(of: window) == 6)
    }
}
