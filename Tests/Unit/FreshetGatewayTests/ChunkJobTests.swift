import Testing

@testable import FreshetGateway

@Suite struct ChunkJobTests {
    @Test func `a permit to transcode is free again when it is released`() {
        let limit = TranscodeLimit(2)
        var permits = [limit.take(), limit.take(), limit.take()]
        #expect(permits.map { $0 != nil } == [true, true, false])
        limit.limit = 1
        permits[0] = nil
        #expect(limit.take() == nil)
        permits[1] = nil
        #expect(limit.take() != nil && permits.allSatisfy { $0 == nil })
    }
}
