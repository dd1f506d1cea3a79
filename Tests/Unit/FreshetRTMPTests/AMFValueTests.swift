import Testing

@testable import FreshetRTMP

@Suite struct AMFValueTests {
    @Test(arguments: [
        ("00 4059000000000000", AMFValue.number(100)), ("01 01", .flag(true)), ("02 0002 6869", .text("hi")),
        ("06", .null), ("0C 00000002 6869", .text("hi")), ("0B 4059000000000000 0000", .number(100)),
        ("03 0001 61 05 000009", AMFValue(["a": .null])), ("08 00000009 0001 61 05", AMFValue(["a": .null])),
        ("10 0001 54 0001 61 0100 000009", AMFValue(["a": .flag(false)])),
        ("0A 00000002 05 0101", .array([.null, .flag(true)])), ("11 06 05 6869", .text("hi")),
        ("11 04 8100", .number(128)), ("11 04 FFFFFFFF", .number(-1)),
    ])
    func `each kind of value is read, and survives being written`(bytes: String, value: AMFValue) {
        #expect(AMFValue.values(in: hex(bytes)[...]) == [value])
        var written: [UInt8] = []
        value.write(into: &written)
        #expect(AMFValue.values(in: written[...]) == [value])
    }

    @Test(arguments: [
        "02 0005 68", "0A FFFFFFFF 05", "0C FFFFFFFF", "04", String(repeating: "0A00000001", count: 5000),
    ])
    func `reading stops at damage and at deep nesting`(bytes: String) {
        #expect(AMFValue.values(in: hex("05" + bytes)[...]) == [.null])
    }
}
