import Testing

@testable import FreshetWire

@Suite struct PaddingMessageTests {
    private func bytes(of message: PaddingMessage) -> [UInt8] {
        var bytes = [UInt8](repeating: 0xEE, count: 1500)
        let count = bytes.withUnsafeMutableBytes { buffer in
            var span = MutableRawSpan(_unsafeBytes: buffer)
            return message.write(into: &span, ssrc: 0x0102_0304)
        }
        return Array(bytes.prefix(count))
    }

    @Test func `a request is short, and an answer is padded`() {
        var message = PaddingMessage(token: 0x0A0B_0C0D, stamp: 9, count: 3)
        let request = bytes(of: message)
        let head: [UInt8] = [0x98, 204, 0, 6, 1, 2, 3, 4, 0x46, 0x52, 0x53, 0x32, 1, 3, 0, 0]
        #expect(request == head + [10, 11, 12, 13, 0, 0, 0, 0, 0, 0, 0, 9])
        let (read, short) = (PaddingMessage(in: request.span.bytes), Array(request.dropLast(4)))
        let cut = PaddingMessage(in: short.span.bytes)
        #expect(read == message && cut == nil)
        message.count = 0
        let answer = bytes(of: message)
        let again = PaddingMessage(in: answer.span.bytes)
        #expect(answer.count == 1200 && again == message)
    }
}
