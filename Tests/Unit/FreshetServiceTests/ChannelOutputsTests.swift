import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct ChannelOutputsTests {
    private func outputs(_ settings: String) throws -> ChannelOutputs {
        let text = "{ channels: { a: { source: 'rtp://239.77.1.1:5004', \(settings) } } }"
        return ChannelOutputs(try configuration(text).channels[0].plan)
    }

    @Test func `each destination is an output with a name of its own`() throws {
        let to =
            "['rtp://127.0.0.1:6000', 'rtp://decoder.invalid:6000', 'udp://127.0.0.1:6002', 'srt://127.0.0.1:9000']"
        let ids = try outputs("record: 'a.ts', tree: true, to: \(to), fec: 'rlc:10%', sdp: 'a.sdp'").reports
            .map(\.id)
        #expect(ids == ["http", "record", "srt", "tree", "rtp", "rtp-2", "udp"])
    }

    @Test func `a recording that lacks the secret is an error, and HTTP is not`() throws {
        var outputs = try outputs("record: 'a.ts'")
        var reports = outputs.reports
        for index in reports.indices {
            reports[index].state = .failed
            reports[index].error =
                "the stream is encrypted; give its secret with --secret FILE, or to a decrypt stage"
        }
        #expect(outputs.update(reports, httpByteCount: 0).map(\.level) == [.info, .error])
        #expect(outputs.reports.map(\.state) == [.unavailable, .failed])
    }

    @Test func `a failure that repeats is logged once, also over restarts, and counts go on`() throws {
        var outputs = try outputs("record: 'a.ts', http: false")
        var report = outputs.reports[0]
        func update(_ state: OutputReport.State, _ error: String = "") -> [String] {
            (report.state, report.error, report.byteCount) = (state, error, 100)
            return outputs.update([report], httpByteCount: 0).map(\.text)
        }
        #expect(update(.running) == [])
        #expect(update(.failed, "full") == ["output record has failed: full"])
        #expect(update(.failed, "full") == [] && outputs.totalFailure == "full")
        outputs.endRun()
        #expect(update(.starting) + update(.failed, "full") == [])
        #expect(update(.failed, "gone") == ["output record has failed: gone"])
        #expect(update(.running) == ["output record works again"])
        #expect(outputs.failure == nil && outputs.reports[0].byteCount == 200)
    }
}
