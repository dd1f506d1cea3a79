import FreshetCore
import FreshetThreads
import Testing

@Suite struct WallTimeTextTests {
    /// The first four are the examples of RFC 3339 §5.8 that lie after 1970.
    @Test(arguments: [
        ("1985-04-12T23:20:50.52Z", "1985-04-12T23:20:50.520Z"),
        ("1996-12-19T16:39:57-08:00", "1996-12-20T00:39:57.000Z"),
        ("1990-12-31T23:59:60Z", "1991-01-01T00:00:00.000Z"),
        ("1990-12-31T15:59:60-08:00", "1991-01-01T00:00:00.000Z"),
        ("2028-02-29 05:45+05:45", "2028-02-29T00:00:00.000Z"),
        ("2030-01-01t02:00:00.123456789 02:00", "2030-01-01T00:00:00.123Z"),
        ("2030-01-01T02:00:00+0200", "2030-01-01T00:00:00.000Z"),
        ("1970-01-01T00:00:00+01:00", "1970-01-01T00:00:00.000Z"),
    ])
    func `a time is read with its zone`(text: String, expected: String) throws {
        #expect(try WallTime(parsing: text, name: "from").text == expected)
    }

    @Test(arguments: [
        "", "now", "1700000000", "2030-01-01", "2030-01-01T10:00:00", "2030-02-29T10:00:00Z",
        "2030-1-1T10:00:00Z",
        "2030-01-01T24:00:00Z", "2030-01-01T10:00:00Zx", "2030-01-01T10:00:00+2", "9999-01-01T00:00:00Z",
        "99999999999999999999-01-01T00:00Z",
    ])
    func `anything else is refused with an example`(text: String) {
        let error = #expect(throws: StageError.self) { try WallTime(parsing: text, name: "from") }
        #expect(error?.message.hasPrefix("from must be a time with its zone, such as") == true)
    }
}
