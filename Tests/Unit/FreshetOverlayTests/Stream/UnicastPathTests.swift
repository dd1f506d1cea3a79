import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct UnicastPathTests {
    private static let ssrc: UInt32 = 2
    private static let now = Instant(nanoseconds: 1_000_000_000)

    /// A receiver that asks sources which say that they answer.
    private func receiver() -> UnicastPath {
        var random = PRNG(seed: 3)
        return UnicastPath(StreamNode.Configuration(), random: &random)
    }

    private func note(_ sequence: Int64, by repair: inout UnicastPath) {
        var info = PacketInfo()
        info.flags = .hasSequence
        info.ssrc = Self.ssrc
        info.extendedSequence = sequence
        info.arrival = Self.now + .microseconds(sequence * 100)
        repair.note(info, byteCount: 1328)
    }

    /// With few packets all are followed, and what is missing among them is known when the source answers.
    @Test(arguments: [900, 1500] as [Int64])
    func `a stream too fast to be followed until its source answers is followed again from then on`(
        count: Int64
    ) {
        var repair = receiver()
        for sequence in 0..<count { note(sequence, by: &repair) }
        let arrival = Self.now + .microseconds(count * 100)
        let report = ControlDatagram(
            ssrc: Self.ssrc, highest: count - 1, count: UInt64(count), retransmits: true)
        repair.read(report.bytes.span.bytes, ssrc: Self.ssrc, arrival: arrival, now: arrival)
        for sequence in count..<count + 10 { note(sequence, by: &repair) }
        let wasWhole = repair.isActive && repair.isWhole
        note(count + 11, by: &repair)
        let isWhole = repair.isWhole
        #expect(wasWhole && !isWhole)
    }
}
