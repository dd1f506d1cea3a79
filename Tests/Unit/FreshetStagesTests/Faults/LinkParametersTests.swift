import FreshetCore
import FreshetStages
import Testing

@Suite struct LinkParametersTests {
    private func read(_ texts: [(name: String, text: String)]) throws -> LinkModel.Configuration {
        let descriptor = StageDescriptor(
            name: "link", summary: "", takes: .none, gives: .none,
            parameters: LinkModel.Configuration.parameters, example: "")
        return try LinkModel.Configuration(StageArguments(descriptor: descriptor, texts: texts))
    }

    @Test func `a link's words become its configuration`() throws {
        let link = try read([
            ("delay", "25"), ("loss", "5%"), ("burst-time", "26ms"), ("cuts", "2s+500ms,10s+1s"),
            ("cut-every", "5s"), ("cut-for", "300ms"), ("cut-apart", "1s"), ("cut-count", "9"),
        ])
        #expect(link.delay == .milliseconds(25))
        #expect(link.loss == 50_000)
        #expect(link.burstTime == .milliseconds(26))
        #expect(link.cuts.map(\.start) == [.seconds(2), .seconds(10)])
        #expect(link.cuts.map(\.length) == [.milliseconds(500), .seconds(1)])
        #expect(link.randomCuts.meanUp == .seconds(5) && link.randomCuts.meanDown == .milliseconds(300))
        #expect(link.randomCuts.leastUp == .seconds(1) && link.randomCuts.count == 9)
    }

    @Test func `what is not a cut is reported`() {
        for text in ["2s", "2s+", "x+1s", "1s+2s+3s"] {
            #expect(throws: StageError.self) { _ = try read([("cuts", text)]) }
        }
    }

    @Test(arguments: ["burst-time", "cut-every"])
    func `outages too many to be drawn are refused`(name: String) throws {
        let error = #expect(throws: StageError.self) { _ = try read([(name, "9us")]) }
        #expect(error?.message == "link: \(name) must be 0 or at least 10us")
        _ = try read([(name, "10us")])
    }

    @Test func `the rarest and longest bursts lose nothing for a while`() throws {
        var link = LinkModel(try read([("loss", "0.000001"), ("burst-time", "1h")]), seed: 1)
        var longest = LinkModel(try read([("loss", "0.000001"), ("burst-time", "8784h")]), seed: 1)
        let delivered = LinkModel.Verdict.delivered(departure: .zero, copyDeparture: nil, corruption: nil)
        #expect(link.decide(now: .zero, byteCount: 100) == delivered)
        #expect(longest.decide(now: .zero, byteCount: 100) == delivered)
    }
}
