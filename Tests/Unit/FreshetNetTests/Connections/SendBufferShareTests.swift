import Testing

@testable import FreshetNet

@Suite struct SendBufferShareTests {
    @Test func `buffers grow until their sum is at the limit, and again when another has shrunk`() {
        let budget = ByteBudget(4 << 20)
        var shares = (0..<3).map { _ in SendBufferShare(of: budget) }
        func note(_ index: Int, kilobytes: Int) -> SendBufferShare.Change? {
            shares[index].noteSent(SendBufferShare.stepByteCount, queued: kilobytes << 10)
        }
        #expect(note(0, kilobytes: 3500) == nil && note(1, kilobytes: 1000) == nil)
        #expect(note(1, kilobytes: 1500) == .fix(byteCount: 1128 << 10))
        #expect(note(1, kilobytes: 1500) == nil && note(2, kilobytes: 300) == nil)
        #expect(note(0, kilobytes: 2000) == nil && note(1, kilobytes: 1500) == .release)
        shares.removeFirst(2)
        #expect(note(0, kilobytes: 4400) == nil)
    }
}
