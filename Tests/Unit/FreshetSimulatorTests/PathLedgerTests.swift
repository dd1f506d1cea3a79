import FreshetCore
import Testing

@testable import FreshetSimulator

/// The built-in scenarios of multicast and tree at once, with few viewers, a thin stream and less time.
struct PathLedgerTests {
    private func small(_ name: String, stripes: Int = 1) throws -> Scenario {
        var scenario = try Scenario(#require(BuiltInScenarios.text(of: name)), name: name, file: name)
        scenario.stream.rate = 500_000
        scenario.duration = .seconds(9)
        scenario.coordinator?.stripeCount = stripes
        scenario.hosts[0].children = 2
        for index in scenario.hosts.indices {
            scenario.hosts[index].count = min(4, scenario.hosts[index].count)
        }
        for index in scenario.segments.indices {
            scenario.segments[index].count = min(5, scenario.segments[index].count)
        }
        for index in scenario.faults.indices {
            scenario.faults[index].at = .seconds(4)
            scenario.faults[index].times = 1
            scenario.faults[index].lasting = min(scenario.faults[index].lasting, .seconds(1))
        }
        scenario.limits.paths.multicastShare /= 2
        return scenario
    }

    private func run(_ scenario: Scenario) -> PathTotals {
        let result = Simulation.run(scenario, seed: 1)
        #expect(result.violation == nil, "\(String(describing: result.violation)) \(result.report.table)")
        return result.paths
    }

    @Test("With multicast for all, the source's unicast is a small share; with none, the tree carries it all")
    func allOrNone() throws {
        #expect(try run(small("hybrid-all")).sourcePercent < 15)
        let none = try run(small("hybrid-none"))
        #expect(none.groupCount == 0 && none.sourcePercent >= 100)
    }

    @Test("When multicast fails everywhere at once, everybody falls back once", arguments: [1, 3])
    func outage(stripes: Int) throws {
        #expect(try run(small("hybrid-outage", stripes: stripes)).fallbackCount == 5)
    }

    @Test("Each island takes one stream in")
    func islands() throws {
        let paths = try run(small("hybrid-islands"))
        #expect(paths.islandCount > 0 && paths.groupCount > 0 && paths.inflowPercent >= 100)
    }

    @Test("A standby replaces a crashed bridge, and the island's group misses nothing")
    func bridge() throws {
        var scenario = try small("hybrid-bridge")
        // The crashed bridge's parent sends to it for the rest of so short a run.
        scenario.limits.paths.inflowPercent = 130
        let paths = run(scenario)
        #expect(paths.longestTakeover >= .milliseconds(300) && paths.islandMissingCount == 0)
    }

    @Test("A broken limit stops the run")
    func limit() throws {
        var scenario = try small("hybrid-outage")
        scenario.limits.paths.stall = .milliseconds(90)
        #expect(Simulation.run(scenario, seed: 1).violation?.invariant == .paths)
    }
}
