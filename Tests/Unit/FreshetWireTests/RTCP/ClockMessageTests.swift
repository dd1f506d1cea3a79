import FreshetWire
import Testing

@Suite struct ClockMessageTests {
    private func bytes(of message: ClockMessage) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 64) { buffer, count in
            var span = MutableRawSpan(_unsafeBytes: UnsafeMutableRawBufferPointer(buffer))
            count = message.write(into: &span)
        }
    }

    @Test func `a request and its answer have one length`() {
        var message = ClockMessage(ssrc: 0x0102_0304, token: 0x0A0B_0C0D, stamp: 9)
        let head: [UInt8] = [0x9A, 204, 0, 7, 1, 2, 3, 4, 0x46, 0x52, 0x53, 0x32, 1]
        let middle: [UInt8] = [0, 0, 10, 11, 12, 13, 0, 0, 0, 0, 0, 0, 0, 9]
        let request = bytes(of: message)
        let readRequest = ClockMessage(in: request.span.bytes)
        #expect(request == head + [0] + middle + [0, 0, 0, 0] && readRequest == message)
        message.timestamp = 0x0506_0708
        let answer = bytes(of: message)
        let readAnswer = ClockMessage(in: answer.span.bytes)
        #expect(answer == head + [1] + middle + [5, 6, 7, 8] && readAnswer == message)
        let short = Array(answer.dropLast(4))
        let readShort = ClockMessage(in: short.span.bytes)
        #expect(readShort == nil)
    }
}
