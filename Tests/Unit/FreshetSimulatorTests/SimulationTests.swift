import FreshetCore
import FreshetStages
import Testing

@testable import FreshetSimulator

struct SimulationTests {
    private func scenario(_ text: String) throws -> Scenario {
        try Scenario(text, name: "test", file: "test.json5")
    }

    /// One receiver behind a bad line.
    private func unicast(_ more: String = "", host: String = "") throws -> Scenario {
        try scenario(
            """
            { duration: 5, latency: 120, \(more)
              segments: [{ name: "a" }, { name: "b", both: "delay=20ms loss=5%" }],
              hosts: [{ name: "source", role: "source", on: "a" }, { name: "viewer", on: "b", drift: 80 \(host) }] }
            """)
    }

    /// Many receivers on two segments.
    private func multicast(collapse: Bool, mode: String) throws -> Scenario {
        try scenario(
            """
            { duration: 8, latency: 120, collapse: \(collapse), repair: { mode: "\(mode)" },
              segments: [{ name: "a" }, { name: "b", count: 2, up: "delay=20ms", down: "delay=20ms loss=0.5%" }],
              hosts: [{ name: "source", role: "source", on: "a" },
                      { name: "viewer", count: 40, on: "b", down: "delay=1ms loss=0.1% burst=3", drift: 50,
                        "joins-within": "2s" }],
              faults: [{ do: "crash", to: ["viewer"], at: "3s", every: "100ms", times: 10, for: "1s" },
                       { do: "cut", to: ["viewer"], at: "4s", for: "200ms" }],
              limits: { "asks-per-packet": 1000, "asks-per-loss": 1000, repair: "1000%", hopeless: "100%" } }
            """)
    }

    @Test("The same seed gives the same digest, another seed another")
    func digest() throws {
        let first = Simulation.run(try unicast(), seed: 7)
        let second = Simulation.run(try unicast(), seed: 7)
        let other = Simulation.run(try unicast(), seed: 8)
        #expect(first.violation == nil)
        #expect(first.digest == second.digest)
        #expect(first.digest != other.digest)
        #expect(first.totals.recoveredCount > 50)
    }

    @Test("The digest of a seed is the same on every machine and in every build")
    func recordedDigest() throws {
        let result = Simulation.run(try unicast("repair: { mode: \"naive\" },"), seed: 7)
        #expect(result.digest.description == "c4be8c550ef2aa4f")
    }

    @Test("Twenty seeds of a lossy link hold every invariant")
    func sweep() throws {
        var scenario = try unicast()
        scenario.duration = .seconds(3)
        for seed in 100..<120 {
            let result = Simulation.run(scenario, seed: UInt64(seed))
            #expect(result.violation == nil, "seed \(seed)")
        }
    }

    @Test(
        "Telling receivers of whole runs of packets at once changes nothing", arguments: ["naive", "group"])
    func collapse(mode: String) throws {
        let collapsed = Simulation.run(try multicast(collapse: true, mode: mode), seed: 3)
        let single = Simulation.run(try multicast(collapse: false, mode: mode), seed: 3)
        #expect(collapsed.violation == nil, "\(collapsed.report.table)")
        #expect(single.violation == nil)
        #expect(collapsed.digest == single.digest)
        #expect(collapsed.totals.deliveredCount == single.totals.deliveredCount)
        #expect(collapsed.totals.recoveredCount == single.totals.recoveredCount)
        #expect(collapsed.totals.recoveredCount > 100)
        #expect(collapsed.totals.surplusCount == single.totals.surplusCount)
        #expect(collapsed.totals.peakHeldCount == single.totals.peakHeldCount)
        #expect(collapsed.totals.longestWait == single.totals.longestWait)
    }

    @Test(
        "A planted mistake is found by its checker", arguments: [HostPlan.SeededBug.order, .deadline, .storm])
    func seededBugs(seededBug: HostPlan.SeededBug) throws {
        let result = Simulation.run(try unicast(host: ", flaw: \"\(seededBug.rawValue)\""), seed: 2)
        #expect(result.violation?.invariant.rawValue == seededBug.rawValue)
    }

    @Test("More loss than the limit allows is reported at the end")
    func residual() throws {
        let result = Simulation.run(
            try unicast("repair: { mode: \"off\" }, limits: { residual: \"1%\" },"), seed: 2)
        #expect(result.violation?.invariant == .residual)
    }

    @Test("A receiver that stays cut off after the last fault is found")
    func healing() throws {
        let result = Simulation.run(
            try unicast("faults: [{ do: \"cut\", to: \"b\", at: \"1s\", way: \"down\" }],"), seed: 2)
        #expect(result.violation?.invariant == .healing)
    }

    @Test("A source that comes back goes on with the stream", arguments: ["crash", "leave"])
    func sourceReturns(action: String) throws {
        let fault = "faults: [{ do: \"\(action)\", to: \"source\", at: \"1s\", for: \"2500ms\" }],"
        let scenario = try unicast(fault)
        let result = Simulation.run(scenario, seed: 2)
        #expect(result.violation == nil, "\(String(describing: result.violation))")
        let expected = Int(Nanoseconds.milliseconds(2500).count / scenario.stream.interval.count)
        #expect(
            abs(result.totals.packetCount - expected) <= 2 && result.totals.deliveredCount > expected - 50)
    }

    @Test("Either of two paths may die at any moment, and nothing is lost or comes twice")
    func twoPaths() throws {
        var paths = try Scenario(
            #require(BuiltInScenarios.text(of: "two-paths")), name: "two-paths", file: "two-paths")
        paths.duration = .seconds(20)
        paths.faults[0].times = 30
        let result = Simulation.run(paths, seed: 4)
        #expect(result.violation == nil)
        #expect(result.totals.residualCount == 0)
        #expect(result.totals.deliveredCount == result.totals.packetCount)
        #expect(result.totals.lossCount > 1000)
    }

    @Test("A viewer that loses the stream's first packet keeps its latency")
    func lostBeginning() throws {
        var island = try Scenario(
            #require(BuiltInScenarios.text(of: "island")), name: "island", file: "island")
        island.duration = .seconds(1)
        let result = Simulation.run(island, seed: 1)
        #expect(result.totals.longestWait <= island.latency + .milliseconds(1))
    }

    /// The built-in scenario with a group and a tree, smaller and shorter.
    private func hybrid() throws -> Scenario {
        var hybrid = try Scenario(
            #require(BuiltInScenarios.text(of: "hybrid")), name: "hybrid", file: "hybrid")
        hybrid.duration = .seconds(10)
        hybrid.stream.rate = 500_000
        hybrid.segments[3].count = 12
        for index in [1, 2] { hybrid.hosts[index].count = 5 }
        hybrid.faults[1].times = 2
        return hybrid
    }

    @Test("A group and a tree carry one stream, and the same seed gives the same digest")
    func groupAndTree() throws {
        let results = try [5, 5, 6].map { Simulation.run(try hybrid(), seed: $0) }
        #expect(results[0].digest == results[1].digest && results[0].digest != results[2].digest)
        for result in results {
            #expect(result.violation == nil, "\(String(describing: result.violation)) \(result.report.table)")
            // Of 32 viewers, 12 have only the tree and 10 only the group.
            let totals = result.totals
            #expect(totals.deliveredCount > totals.packetCount * 28)
            #expect((totals.packetCount * 9...totals.packetCount * 22).contains(totals.treeCount))
        }
    }

    @Test(
        "The tree bridges an outage of multicast that is longer than the source's history",
        arguments: [true, false])
    func outage(hasTree: Bool) throws {
        var scenario = try hybrid()
        scenario.faults.removeLast()
        scenario.hosts.removeLast()
        if !hasTree {
            scenario.hosts[2].via = .group
            // The NACKs for the whole outage come within one second, and must not end the run before the loss is judged.
            scenario.limits.nacksPerLoss *= 2
        }
        let result = Simulation.run(scenario, seed: 3)
        #expect(result.violation?.invariant == (hasTree ? nil : .residual), "\(result.report.table)")
        #expect((result.totals.residualCount == 0) == hasTree)
    }

    @Test("Viewers that join after the sequence number has wrapped number packets as the source does")
    func wrap() throws {
        let text = """
            { duration: 4, latency: 200, repair: { mode: "group", "group-size": 10 }, coordinator: {},
              segments: [{ name: "a" }, { name: "b", both: "delay=10ms" }],
              hosts: [{ name: "source", role: "source", on: "a" },
                      { name: "member", count: 4, on: "b", via: "group", down: "loss=1%", "joins-within": "3s" },
                      { name: "viewer", count: 2, on: "b", via: "tree", "joins-within": "3s" }] }
            """
        let scenario = try scenario(text)
        // A seed whose stream wraps in its first 50 packets. Each packet's number is checked against its payload.
        let seed = try #require(
            (0..<100_000 as Range<UInt64>).first { seed in
                var layout = PRNG(seed: seed).split(by: 1)
                let net = Topology(scenario, random: &layout)
                return HostBlueprint(scenario, net, random: PRNG(seed: seed).split(by: 4)).firstNumber
                    > 65_486
            })
        let result = Simulation.run(scenario, seed: seed)
        #expect(result.violation == nil && result.totals.recoveredCount > 10, "\(result.report.table)")
    }

    @Test(
        "What needs a tree, or a segment, is refused without",
        arguments: [
            (", via: \"tree\"", "", "needs a coordinator"), (", children: 2", "", "needs a coordinator"),
            ("", "faults: [{ do: \"cut-multicast\", to: \"viewer\" }],", "is for segments"),
        ])
    func refusals(host: String, more: String, reason: String) {
        let error = #expect(throws: TextError.self) { try unicast(more, host: host) }
        #expect(error?.message.contains(reason) == true)
    }

    @Test("Every built-in scenario can be read, and says what it is")
    func builtIn() throws {
        for (name, text) in BuiltInScenarios.all
        where !name.hasPrefix("tree-")
            && !["gossip", "fault-sweep", "browsers", "browsers-faults"].contains(name)
        {
            let scenario = try Scenario(text, name: name, file: name)
            #expect(!scenario.summary.isEmpty)
        }
    }
}
