import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@Suite struct PortAdviceTests {
    private func run(_ text: String) throws(PipelineError) -> [StageEvent] {
        let engine = try Engine(Pipeline(text: text))
        try engine.run { _ in }
        return engine.takeEvents().map(\.event)
    }

    @Test(arguments: [
        ("udp-receive url=rtp://127.0.0.1:9", "record output=a.ts", "reorder ! depacketize"),
        ("udp-receive url=rtp://127.0.0.1:9 ! jitter", "stdout", "depacketize"),
        ("udp-receive url=rtp://127.0.0.1:9", "exec command=cat takes=ts ! stdout", "reorder ! depacketize"),
        ("demux input=a.ts", "exec-sink command=cat takes=rtp", "packetize"),
        ("demux input=a.ts", "tree-send name=a pass=false", "packetize ! pace"),
        ("demux input=a.ts ! transcode mode=all", "stdout", "remux format=ts"),
        ("demux input=a.ts ! transcode mode=all", "http-serve", "packetize ! pace ! depacketize"),
    ])
    func `the advice for ports that do not fit makes them fit`(start: String, end: String, advice: String)
        throws
    {
        let error = #expect(throws: PipelineError.self) { try Pipeline(text: "\(start) ! \(end)") }
        #expect(error?.message.hasSuffix("; put \(advice) between them") == true)
        _ = try Pipeline(text: "\(start) ! \(advice) ! \(end)")
    }

    @Test(arguments: [
        "exec-source command=cat gives=bytes ! packetize", "demux input=a.ts ! verify",
        "demux input=a.ts ! packetize ! exec command=cat takes=rtp ! packetize",
    ])
    func `there is no advice where no stage helps`(text: String) {
        let error = #expect(throws: PipelineError.self) { try Pipeline(text: text + " ! stdout") }
        #expect(error?.message.contains(" takes ") == true && error?.message.contains("put") == false)
    }

    @Test func `a file reaches a recording through a program as MPEG-TS, and never as RTP`() throws {
        let scratch = try Scratch()
        let source = "demux input=\(TestMedia.clip("clip.mp4"))"
        let rest = "exec command=cat ! record output=\(scratch.file("a.ts"))"
        let direct = #expect(throws: PipelineError.self) { try run("\(source) ! \(rest)") }
        #expect(direct?.message.hasSuffix("put remux format=ts before exec") == true)
        let wrong = #expect(throws: PipelineError.self) { try run("\(source) ! packetize ! \(rest)") }
        #expect(wrong?.message.contains("record gets RTP packets") == true && scratch.bytes("a.ts").isEmpty)
        _ = try run("\(source) ! remux format=ts ! \(rest)")
        let bytes = scratch.bytes("a.ts")
        #expect(
            bytes.count > 100_000
                && stride(from: 0, to: bytes.count, by: 188).allSatisfy { bytes[$0] == 0x47 })
    }

    @Test(arguments: ["any", "rtp"]) func `RTP for a program causes a warning unless it is declared`(
        takes: String
    ) throws {
        let text =
            "demux input=\(TestMedia.clip("clip.ts")) ! packetize ! exec command=cat takes=\(takes) ! file path=/dev/null"
        var warnings = PipelineWarnings()
        warnings.add(try Pipeline(text: text), of: "p")
        let lines = try warnings.lines + run(text).map(EventText.text)
        #expect(lines.count { $0.contains("gets RTP packets") } == (takes == "any" ? 2 : 0))
    }
}
