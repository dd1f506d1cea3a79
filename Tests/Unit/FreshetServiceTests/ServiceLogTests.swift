import FreshetNet
import Testing

@testable import FreshetService

@Suite struct ServiceLogTests {
    @Test func `a line has time, level and channel, and neither a secret nor a line break`() {
        let log = ServiceLog()
        let time = WallTime(nanoseconds: 86_400_007_000_000)
        let message = "a\nb srt://h:1?passphrase=0123456789"
        #expect(
            log.line(.error, message, channel: "news", at: time)
                == "1970-01-02T00:00:00.007Z error [news] a\\u000Ab srt://h:1?passphrase=***\n")
        log.format = .json
        #expect(
            log.line(.info, "\"a\"", channel: nil, at: time)
                == #"{"time":"1970-01-02T00:00:00.007Z","level":"info","message":"\"a\""}"# + "\n")
    }

    @Test func `the journal gets a priority, and no time`() {
        let log = ServiceLog(isJournal: true)
        #expect(log.line(.info, "started", channel: "a", at: .now) == "<6>[a] started\n")
        #expect(log.line(.error, "no", channel: nil, at: .now) == "<3>freshet: error: no\n")
        log.format = .json
        #expect(log.line(.warning, "no", channel: nil, at: .now).hasPrefix("<4>{"))
    }
}
