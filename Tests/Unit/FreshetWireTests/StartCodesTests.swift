import Testing

@testable import FreshetWire

@Suite struct StartCodesTests {
    @Test func `units are found behind short and long start codes, as long as something follows`() {
        let payload: [UInt8] = [0, 0, 0, 1, 9, 240, 0, 0, 1, 103, 66, 0, 0, 1]
        var found: [Int] = []
        while let unit = payload.span.bytes.nextUnit(from: found.last ?? 0) { found.append(unit) }
        let behind = payload.span.bytes.nextUnit(from: payload.count + 1)
        #expect(found == [4, 9] && behind == nil)
    }
}
