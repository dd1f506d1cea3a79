import FreshetCore
import FreshetThreads
import Testing

@testable import FreshetMedia

@Suite struct ExcerptStartTests {
    private func local(_ text: String) throws -> Int64 {
        try WallTime(parsing: text, name: "", isLocalByDefault: true).milliseconds
    }

    /// What `text` means in a recording that begins at 20:00.
    private func time(_ text: String, hours: Int64) throws -> Int64? {
        let file = try RecordedFile(
            path: "a.ts", byteCount: 1, duration: .seconds(hours * 3600), time: local("2030-05-17 20:00"))
        return try ExcerptStart(text).time(in: StoredRecording(name: "tv", files: [file]), duration: nil)
    }

    @Test(arguments: [
        ("21:15:00", "2030-05-17 21:15"), ("2030-05-17T21:15", "2030-05-17 21:15"),
        ("23:59:59", "2030-05-17 23:59:59"),
    ])
    func `a time of day is local`(text: String, expected: String) throws {
        #expect(try time(text, hours: 5) == local(expected))
    }

    @Test(arguments: ["90", "1h30m", "1:30:00", "12:30"])
    func `what the recording does not cover by the clock is an offset`(text: String) throws {
        #expect(try time(text, hours: 2) == nil)
    }

    @Test(arguments: [
        ("21:15:00", 30, "more than once"), ("0:30:00", 5, "more than once"), ("19:00:00", 2, "which covers"),
        ("2030-05-18 21:15", 2, "which covers"), ("noon", 2, "must be an offset"),
    ])
    func `a start that is unclear or outside is refused`(text: String, hours: Int64, reason: String) {
        #expect(
            #expect(throws: StageError.self) { try time(text, hours: hours) }?.message.contains(reason)
                == true)
    }
}
