import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupNackWriterTests {
    @Test(
        "A NACK takes waiting gaps of its scope along, and a loss notice lists all gaps",
        arguments: [RepairScope.segment, .group])
    func packing(scope: RepairScope) {
        var session = GroupSession.sample(isRepairer: true)
        var gaps = GroupGaps(capacity: 4)
        _ = gaps.append(.sample(scope, sequence: 5))
        _ = gaps.append(.sample(scope == .group ? .segment : .group, sequence: 6))
        _ = gaps.append(.sample(scope, sequence: 7))
        var writer = GroupNackWriter()
        writer.queueNack(for: &gaps[0])
        let sent = (0..<2).compactMap { _ in
            GroupMessages {
                writer.write(
                    &gaps, role: GroupRequesterRole(), reorderWait: .zero, queueDelay: .milliseconds(7),
                    into: &$0,
                    in: &session, now: .zero)
            }
        }
        #expect(sent.map(\.destination) == [scope == .group ? .group : .segment])
        #expect(sent.first?.nack == NACKEntry(packetID: 5, lostMask: 0b10))
        #expect(sent.first?.lossNotice == (scope == .group ? nil : NACKEntry(packetID: 5, lostMask: 0b11)))
        #expect(gaps[2].due == Instant.zero + session.responseTimeout(scope) + .milliseconds(7))
        #expect(!writer.hasWork)
    }
}
