import FreshetWire
import Testing

struct BitReaderTests {
    /// What `body` reads from `bytes`, and whether the reader has failed after that.
    private func read<Value>(_ bytes: [UInt8], _ body: (inout BitReader) -> Value) -> (Value, Bool) {
        let span = bytes.span
        var reader = BitReader(span.bytes)
        let value = body(&reader)
        return (value, reader.hasFailed)
    }

    @Test func `fields cross byte boundaries, most significant bit first`() {
        let (fields, hasFailed) = read([0xAB, 0xCD]) { [$0.read(4), $0.read(8), $0.position, $0.read(4)] }
        #expect(fields == [0xA, 0xBC, 12, 0xD] && !hasFailed)
    }

    @Test func `past the end it reads zeros and fails`() {
        let (value, hasFailed) = read([0xFF]) { $0.read(12) }
        #expect(value == 0xFF0 && hasFailed)
    }

    @Test func `bytes need not be aligned, but must all be there`() {
        func twoBytes(after bitCount: Int) -> [UInt8]? {
            read([0x12, 0x34, 0x56]) {
                $0.skip(bitCount)
                return $0.readBytes(2)
            }.0
        }
        #expect(twoBytes(after: 4) == [0x23, 0x45])
        #expect(twoBytes(after: 8) == [0x34, 0x56])
        #expect(twoBytes(after: 9) == nil)
    }

    @Test func `it reads Exp-Golomb codes`() {
        let (codes, hasFailed) = read([0b1010_0110, 0b0111_0000]) {
            [$0.readCode(), $0.readCode(), $0.readCode(), $0.readCode()]
        }
        #expect(codes == [0, 1, 2, 6] && !hasFailed)
    }

    @Test func `a code with 32 leading zeros fails`() {
        let (code, hasFailed) = read([0, 0, 0, 0, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF]) { $0.readCode() }
        #expect(code == 0 && hasFailed)
    }
}
