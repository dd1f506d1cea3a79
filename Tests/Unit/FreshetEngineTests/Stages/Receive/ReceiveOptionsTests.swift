import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

@Suite struct ReceiveOptionsTests {
    private func options(_ query: String, latency: String) throws -> ReceiveOptions {
        let texts = [("url", "rtp://127.0.0.1:5004" + query), ("latency", latency)].filter { !$0.1.isEmpty }
        let arguments = try StageArguments(
            descriptor: UDPReceiveVariant.descriptor, texts: texts.map { (name: $0.0, text: $0.1) })
        return try ReceiveOptions(try UDPReceiveVariant.urls(arguments), arguments)
    }

    @Test(arguments: [("", "", 200), ("?latency=60", "", 60), ("?latency=60", "1s", 1000), ("", "90", 90)])
    func `the latency is the stage's own, else the URL's`(
        query: String, latency: String, milliseconds: Int
    ) throws {
        let options = try options(query, latency: latency)
        #expect(options.latency == .milliseconds(Int64(milliseconds)))
        #expect(!options.hasAutomaticLatency)
    }

    @Test func `the timeout and the buffer size of an FFmpeg URL apply`() throws {
        let options = try options("?timeout=3000000&buffer_size=9000000", latency: "")
        #expect(options.timeout == .seconds(3) && options.bufferByteCount == 9_000_000)
    }

    @Test func `a latency that fits itself to the link does so whatever the URL says`() throws {
        #expect(try options("?latency=60", latency: "auto").hasAutomaticLatency)
    }
}
