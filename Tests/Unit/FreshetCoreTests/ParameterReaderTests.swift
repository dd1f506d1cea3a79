import FreshetCore
import Testing

@Suite struct ParameterReaderTests {
    @Test(
        arguments: [("0x1FfF", 8191), ("257", 257), ("0x2000", nil), ("0x", nil), ("0x+1", nil)]
            as [(String, Int?)])
    func `a whole number may be hexadecimal`(text: String, number: Int?) {
        let parameter = StageParameter("pid", .integer(0...8191), default: nil, "")
        #expect(
            (try? ParameterReader.read(text, as: parameter, of: "a")) == number.map(ParameterValue.integer))
    }

    private func read(_ text: String, _ kind: StageParameter.Kind) -> ParameterValue? {
        try? ParameterReader.read(text, as: StageParameter("x", kind, default: nil, ""), of: "stage")
    }

    @Test func durationsHaveUnits() {
        #expect(read("200", .duration) == .duration(.milliseconds(200)))
        #expect(read("1.5s", .duration) == .duration(.milliseconds(1_500)))
        #expect(read("40us", .duration) == .duration(.microseconds(40)))
        #expect(read("7ns", .duration) == .duration(Nanoseconds(7)))
        #expect(read("2m", .duration) == .duration(.seconds(120)))
        #expect(read("1h", .duration) == .duration(.seconds(3_600)))
        for wrong in ["", "s", "-1", "1x", "1..2", "ms", "99999999999h", "1e3", " 1"] {
            #expect(read(wrong, .duration) == nil)
        }
    }

    @Test(arguments: [
        ("30min", 1_800), ("1h30m", 5_400), ("1h 30min 15s", 5_415), ("90 s", 90), ("2 hours", 7_200),
        ("1.5H", 5_400), ("1d", 86_400), ("10sec", 10), ("1m500ms500000µs", 61),
    ])
    func `durations are read as people write them`(text: String, seconds: Int64) {
        for kind in [.seconds, .duration, .latency] as [StageParameter.Kind] {
            #expect(read(text, kind) == .duration(.seconds(seconds)))
        }
    }

    @Test(arguments: ["1h30", "30m1h", "1s1s", "1,5s", "h", "1 month", "1h-30m", "100000d2400000h", "1 0s"])
    func `a duration that could mean two things is refused`(text: String) {
        #expect(read(text, .seconds) == nil)
    }

    @Test func `rates are read as people write them, but never as bytes`() {
        for text in ["2Mbps", "2 Mbit/s", "2Mb/s", "2mbps", "2m", "2000kbps", "2000 KBit/s", "2000000bps"] {
            #expect(read(text, .bitRate) == .bitRate(2_000_000), "\(text)")
        }
        for text in ["2MB/s", "2MBps", "2MB", "2MiB", "2,5M", "Mbps", "2MM", ""] {
            #expect(read(text, .bitRate) == nil, "\(text)")
        }
    }

    @Test func longSpansCountInSeconds() {
        #expect(read("8", .seconds) == .duration(.seconds(8)))
        #expect(read("200ms", .seconds) == .duration(.milliseconds(200)))
        #expect(read("30m", .seconds) == .duration(.seconds(1_800)))
    }

    @Test(arguments: [.seconds, .duration] as [StageParameter.Kind])
    func `spans are read as a clock shows them, where that is not ambiguous`(kind: StageParameter.Kind) {
        #expect(read("1:30:00", kind) == .duration(.seconds(5_400)))
        #expect(read("00:02:03.25", kind) == .duration(.milliseconds(123_250)))
        for wrong in ["1:30", "0:60:00", "0:00:60", "1::00", ":1:00", "-1:00:00", "1:2:3:4", "0:00:01s"] {
            #expect(read(wrong, kind) == nil, "\(wrong)")
        }
    }

    @Test func `seconds may be weeks, and ten years at most`() {
        #expect(
            read("1w", .seconds) == read("7d", .seconds) && read("2 weeks", .seconds) == read("14d", .seconds)
        )
        #expect(read("730d", .seconds) == .duration(.seconds(730 * 86_400)))
        let error = #expect(throws: StageError.self) {
            try ParameterReader.read(
                "3661d", as: StageParameter("x", .seconds, default: nil, ""), of: "stage")
        }
        #expect(error?.message == "stage: x must be ten years at most, not '3661d'")
    }

    @Test(arguments: [.duration, .latency] as [StageParameter.Kind])
    func `a span is a year at most`(kind: StageParameter.Kind) {
        #expect(read("8784h", kind) == .duration(ParameterReader.longestSpan))
        for long in ["8785h", "9000:00:00", "31622400001", "\(Int64.max)ns"] {
            let error = #expect(throws: StageError.self) {
                try ParameterReader.read(long, as: StageParameter("x", kind, default: nil, ""), of: "stage")
            }
            #expect(error?.message == "stage: x must be a year at most, not '\(long)'")
        }
    }

    @Test func ratesAndSharesAreExact() {
        #expect(read("5M", .bitRate) == .bitRate(5_000_000))
        #expect(read("0.5G", .bitRate) == .bitRate(500_000_000))
        #expect(read("800k", .bitRate) == .bitRate(800_000))
        #expect(read("5%", .ratio) == .ratio(50_000))
        #expect(read("0.05", .ratio) == .ratio(50_000))
        #expect(read("1/20", .ratio) == .ratio(50_000))
        #expect(read("\(Int.max / 2 + 1)/\(Int.max)", .ratio) == .ratio(500_000))
        for wrong in ["101%", "1.1", "3/2", "1/0", "-1/2", "x"] { #expect(read(wrong, .ratio) == nil) }
    }

    @Test func flagsChoicesAndIntegers() {
        #expect(
            read("yes", .flag) == .flag(true) && read("0", .flag) == .flag(false)
                && read("maybe", .flag) == nil)
        #expect(read("b", .choice(["a", "b"])) == .text("b") && read("c", .choice(["a", "b"])) == nil)
        #expect(read("9", .integer(0...9)) == .integer(9) && read("10", .integer(0...9)) == nil)
    }

    @Test func errorsSayWhatIsExpected() {
        do {
            _ = try ParameterReader.read(
                "x", as: StageParameter("ttl", .integer(0...255), default: nil, ""), of: "send")
            #expect(Bool(false))
        } catch { #expect(error.message == "send: ttl must be a whole number from 0 to 255, not 'x'") }
    }

    @Test func `two fields are minutes and seconds in a position, and else refused with both readings`()
        throws
    {
        let parameter = StageParameter("time", .seconds, default: "", "")
        #expect(
            try ParameterReader.read("12:30", as: parameter.asPosition(), of: "") == .duration(.seconds(750)))
        #expect(
            try ParameterReader.read("90:00.5", as: parameter.asPosition(), of: "")
                == .duration(.milliseconds(5_400_500)))
        #expect(throws: StageError.self) {
            try ParameterReader.read("1:60", as: parameter.asPosition(), of: "")
        }
        let error = #expect(throws: StageError.self) {
            try ParameterReader.read("12:30", as: parameter, of: "send")
        }
        #expect(error?.message.hasSuffix("write 12m30s or 12h30m") == true)
    }
}
