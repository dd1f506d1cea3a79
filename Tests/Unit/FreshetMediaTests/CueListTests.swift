import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct CueListTests {
    @Test func `each kind of bad cue is skipped with its line, and takes nothing of its neighbours`() throws {
        let text = [
            "1", "00:00:01,000 --> 00:00:02,000", "Good", "", "2", "00:00:03,000 --> 00:00:02,000",
            "Backwards", "",
            "3", "no times", "Text", "", "4", "00:00:04,000 -->", "Half", "", "5",
            "00:00:05,000 --> 00:00:06,000",
            String(repeating: "x", count: 20_000), "", "6", "00:99:05,000 --> 01:00:00,000", "Minutes", "",
            "7",
            "00:00:07,000 -- 00:00:08,000", "Arrow", "", "8", "10:00:08,5 --> 10:00:09", "At 10:00 -> home",
        ]
        let list = try CueList(text.joined(separator: "\r\n"), name: "a")
        #expect(
            list.cues == [
                .init(start: 1000, end: 2000, payload: "Good"),
                .init(start: 36_008_500, end: 36_009_000, payload: "At 10:00 -> home"),
            ])
        #expect(
            list.notices.map { $0.prefix { $0 != " " } } == ["a:6:", "a:9:", "a:14:", "a:18:", "a:22:", "a:"])
        #expect(list.notices.last == "a: 1 more bad cues are skipped")
    }

    @Test func `an event with too few fields is skipped, and commas stay in the text`() throws {
        let text =
            "[Events]\nDialogue: 0,0:00:01.00\nDialogue: Marked=0,0:00:01.00,0:00:02.00,S,,0,0,0,,a, b,c"
        let list = try CueList(text, name: "a")
        #expect(list.cues.map(\.payload) == ["0,Marked=0,S,,0,0,0,,a, b,c"] && list.notices.count == 1)
    }

    @Test func `too many cues are refused`() {
        let text = String(repeating: "0:1->0:2\na\n", count: CueList.countLimit + 1)
        let error = #expect(throws: StageError.self) { try CueList(text, name: "a") }
        #expect(error?.message == "a has too many cues: the limit is 100000")
    }

    @Test func `damaged files give ordered cues, or a failure`() {
        let files = [
            "1\n00:00:01,000 --> 00:00:02,000\n<i>A</i>\n\n2\n00:00:00.5 --> 00:01:00.0\nB\n",
            "WEBVTT\n\nNOTE a\n\nid\n00:01.000 --> 00:02.000 a:b\nA\n",
            "[Script Info]\n[Events]\nFormat: Start, End, Text\nDialogue: 0:00:01.00,0:00:02.00,{\\p1}A\\N{\n",
        ]
        var random = PRNG(seed: 1)
        var readCount = 0
        for round in 0..<3000 {
            var bytes = Array(files[round % 3].utf8)
            for _ in 0...random.below(5) {
                let index = Int(random.below(UInt64(bytes.count)))
                let other =
                    random.chance(1, in: 4)
                    ? UInt8(random.below(256)) : bytes[Int(random.below(UInt64(bytes.count)))]
                bytes.replaceSubrange(
                    index..<index + Int(random.below(2)),
                    with: repeatElement(other, count: Int(random.below(3))))
            }
            guard
                let cues = try? CueList(
                    SubtitleCharset.decode(bytes, language: .undetermined).text, name: "a"
                ).cues
            else { continue }
            readCount += 1
            #expect(cues.map(\.start) == cues.map(\.start).sorted() && cues.allSatisfy { $0.start < $0.end })
            #expect(!PlainText.of(cues.map(\.payload)).contains("\n\n"))
        }
        #expect(readCount > 1000)
    }
}
