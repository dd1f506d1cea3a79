import FreshetCore
import FreshetSimulator
import Testing

@Suite struct BrowserResultTests {
    private func run(_ fields: String, seconds: Int = 300, seed: UInt64 = 1) throws -> BrowserResult {
        let text = "{ duration: '\(seconds)s', browsers: { viewers: 600, sites: 2, \(fields) } }"
        return BrowserResult(
            running: try #require(try BrowserScenario(text, name: "t", file: "t")), seed: seed)
    }

    @Test func `a steady audience takes one copy for each site, and none where nobody has UDP`() throws {
        #expect(try run("stay: 0").share == 1_000_000 * 598 / 600)
        #expect(try run("stay: 0, blocked: '100%'", seconds: 30).share == 0)
    }

    @Test func `churn and faults leave most to the peers, and a seed gives one run`() throws {
        let fields = """
            frozen: '10%', metered: '5%', blocked: '1%', forging: '1%', flash: 400, 'flash-at': '30s', 'restart-at': '100s'
            """
        let results = try [1, 1, 2].map { try run(fields, seconds: 200, seed: $0) }
        #expect(
            results.allSatisfy { $0.violation == nil && $0.share > 940_000 }, "\(results.map(\.report.table))"
        )
        #expect(results[0].report.table == results[1].report.table && results[0].share != results[2].share)
    }

    @Test(arguments: ["browsers", "browsers-faults"])
    func `the built-in scenarios run`(name: String) throws {
        let text = try #require(BuiltInScenarios.text(of: name))
        var scenario = try #require(try BrowserScenario(text, name: name, file: name))
        (scenario.viewerCount, scenario.duration) = (500, .seconds(20))
        #expect(BrowserResult(running: scenario, seed: 1).share > 850_000)
    }
}
