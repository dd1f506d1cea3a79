import FreshetCore
import FreshetMedia
import FreshetNet
import FreshetWire
import Testing

@testable import FreshetGateway

@Suite struct BrowserMessageTests {
    private func request(_ text: String) throws -> BrowserRequest? {
        let bytes = Array(text.utf8)
        return try BrowserRequest(parsing: bytes.span.bytes)
    }

    /// `Tests/System/Web/chunk.test.js` has the same bytes.
    @Test func `a chunk is written field by field`() {
        let chunk = MediaChunk(isKeyframe: true, microseconds: 2_000_000, video: [0xAA, 0xBB], audio: [0xCC])
        let bytes = BrowserMessage.chunk(chunk, run: 7, number: 2, time: .zero + .seconds(5)).bytes
        let vector = "01 01 00000007 00000002 00000000001e8480 00000000004c4b40 00000002 aabb cc"
        #expect(
            bytes.map { String(String(256 + Int($0), radix: 16).dropFirst()) }.joined()
                == vector.filter { $0 != " " })
    }

    @Test func `requests are read, and an unknown type is none`() throws {
        #expect(try request(#"{"type":"play"}"#) == .play(.off, run: 0, from: nil))
        #expect(
            try request(#"{"type":"play","transcode":"all","run":7,"from":3}"#)
                == .play(.all, run: 7, from: 3))
        #expect(try request(#"{"type":"time","id":12}"#) == .time(id: 12))
        #expect(try request(#"{"type":"stop"}"#) == .stop)
        #expect(try request(#"{"type":"later"}"#) == nil)
        #expect(
            try request(#"{"type":"park","run":7,"hold":150}"#) == .park(run: 7, hold: .milliseconds(150)))
        #expect(try request(#"{"type":"resume"}"#) == .resume(run: nil, from: nil, hold: .zero))
    }

    @Test(arguments: [true, false]) func `a status says when only the transcoding is refused`(isRefusal: Bool)
    {
        let message = BrowserMessage.status(
            BrowserStatus(title: "", state: .unavailable, isRefusal: isRefusal))
        #expect(String(decoding: message.bytes, as: UTF8.self).hasSuffix(#","refused":true}"#) == isRefusal)
    }

    @Test(arguments: [
        "", "[]", "{}", #"{"type":"time"}"#, #"{"type":"play","from":-1}"#,
        #"{"type":"play","transcode":"x"}"#,
    ])
    func `a malformed request is refused`(text: String) {
        #expect(throws: JSONError.self) { try request(text) }
    }
}
