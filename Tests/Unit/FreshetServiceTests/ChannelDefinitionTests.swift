import Testing

@testable import FreshetService

struct ChannelDefinitionTests {
    @Test func `in a large service only a raised http-buffer keeps history`() throws {
        let group = "rtp://239.77.1.1:5004"
        let channels = try configuration(
            "{ channels: { a: '\(group)', b: { source: '\(group)', 'http-buffer': '4MiB' } } }"
        ).channels
        #expect(channels.map { $0.historyByteCount(among: 50) } == [256 << 10, 1 << 20])
        #expect(channels.map { $0.historyByteCount(among: 51) } == [0, 1 << 20])
    }
}
