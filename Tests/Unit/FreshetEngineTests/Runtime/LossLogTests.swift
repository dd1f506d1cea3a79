import FreshetCore
import FreshetEngine
import Testing

@Suite struct LossLogTests {
    @Test func `the first loss is told at once, and lasting loss ever more rarely`() {
        var log = LossLog()
        var counters = Counters()
        var lines: [Int64: String] = [:]
        for second: Int64 in 0..<1000 {
            if second >= 5 { counters.add(.lost, 2) }
            lines[second] = log.line(counters, now: .zero + .seconds(second))
        }
        #expect(lines.keys.sorted() == [5, 15, 35, 75, 155, 315, 615, 915])
        #expect(lines[5] == "2 packets lost" && lines[15] == "20 packets lost (22 lost in all)")
    }

    @Test func `the summary names each cause, and a whole stream has none`() {
        var counters = Counters()
        counters.add(.received, 800)
        counters.add(.recovered, 3)
        #expect(LossLog.summary(counters) == nil)
        counters.add(.lost, 200)
        counters.add(.kernelDrops)
        #expect(
            LossLog.summary(counters)
                == "in all, 200 packets lost, 1 datagram dropped by a full receive buffer; "
                + "20.0 % of the stream is missing; 3 recovered"
        )
    }
}
