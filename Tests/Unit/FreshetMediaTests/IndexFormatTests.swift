import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct IndexFormatTests {
    private static let time: Int64 = 1_900_000_000_250

    @Test(arguments: ["i.csv", "i.jsonl"], 1...20 as ClosedRange<UInt64>)
    func `a row is read as it was written`(index: String, seed: UInt64) throws {
        var random = PRNG(seed: seed)
        func number() -> Int64 { .random(in: 0...100_000, using: &random) }
        let time = seed.isMultiple(of: 4) ? nil : Self.time + number()
        let gaps = GapCause.allCases.prefix(Int(seed % 9)).map { cause in
            RecordingGap(cause: cause, time: time, length: number(), from: number(), to: number())
        }
        let file = RecordedFile(
            path: "a, \"b\"/é.ts", byteCount: number(), duration: .milliseconds(number()), time: time,
            gaps: gaps,
            hasRecord: true)
        let format = IndexFormat(path: index)
        #expect(format.row(Array(format.line(of: file, startMicroseconds: 0).utf8).dropLast())?.file == file)
    }

    @Test func `a table has its first columns in their places`() {
        let gap = RecordingGap(cause: .outage, time: Self.time + 2000, length: 1500, from: 2000, to: 3500)
        let file = RecordedFile(
            path: "a.ts", byteCount: 188, duration: .seconds(6), time: Self.time, gaps: [gap], hasRecord: true
        )
        #expect(
            IndexFormat(path: "i.csv").line(of: file, startMicroseconds: 1_000_000)
                == "a.ts,1.000,6.000,188,2030-03-17T17:46:40.250Z,1.500,2030-03-17T17:46:42.250Z/1.500/outage/2.000/3.500\n"
        )
    }

    @Test func `a row without the columns of gaps does not call its file whole`() throws {
        for (index, row) in [
            ("i.csv", "a.ts,0.000,6.000,188"),
            ("i.jsonl", #"{"file":"a.ts","start":0.000,"duration":6.000,"bytes":188}"#),
        ] {
            let file = try #require(IndexFormat(path: index).row(Array(row.utf8)[...])).file
            #expect(
                file == RecordedFile(path: "a.ts", byteCount: 188, duration: .seconds(6)) && !file.hasRecord)
        }
    }

    @Test func `a later release may add columns and causes`() throws {
        let row = Array("a.ts,0.000,6.000,188,,1.000,/1.000/new/2.000/3.000/more,more".utf8)
        #expect(IndexFormat(path: "i.csv").row(row[...])?.file.gaps.missing == 1000)
    }
}
