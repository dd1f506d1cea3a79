import FreshetEngine
import FreshetGateway
import FreshetNet
import Testing

@testable import FreshetService

struct ChannelDefinitionTests {
    @Test func `in a large service only a raised http-buffer keeps history`() throws {
        let group = "rtp://239.77.1.1:5004"
        let channels = try configuration(
            "{ channels: { a: '\(group)', b: { source: '\(group)', 'http-buffer': '4MiB' } } }"
        ).channels
        let shared = BufferPolicy(history: ByteBudget(1), growth: ByteBudget(1))
        #expect(channels.map { $0.bufferPolicy(among: 50, shared: shared).history != nil } == [true, true])
        let policies = channels.map { $0.bufferPolicy(among: 51, shared: shared) }
        #expect(policies.map { $0.history != nil } == [false, true])
        #expect(policies.map { $0.growth != nil } == [true, false])
    }
}
