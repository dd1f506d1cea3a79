import FreshetCore
import Testing

@testable import FreshetSimulator

/// Links slower than the stream, with the shipping nodes and coordinator.
struct SimulationCongestionTests {
    private struct Outcome {
        var totals: Totals
        /// Packets that each host's player gave up.
        var lost: [String: Int]
        var congestedSeconds: Int

        /// Retransmitted bytes for 100 bytes of media.
        var repairPercent: Int { totals.repairByteCount * 100 / totals.mediaByteCount }
    }

    /// Runs a stream of 1 Mbit/s from a host `source`, which takes `children`, to `hosts` on the segment `b`.
    private func run(
        _ more: String, children: Int? = nil, seconds: Int = 12, hosts: String
    ) throws -> Outcome {
        let tree = children.map { ", children: \($0)" } ?? ""
        let text = """
            { duration: \(seconds), stream: { rate: "1M" }, \(more),
              segments: [{ name: "a" }, { name: "b", multicast: \(children == nil) }],
              hosts: [{ name: "source", role: "source", on: "a" \(tree) }, \(hosts)],
              limits: { repair: "5000%", hopeless: "100%", "asks-per-packet": 9999, "asks-per-loss": 9999,
                        heal: "60s" } }
            """
        var world = World<StreamHost>(try Scenario(text, name: "test", file: "test"), seed: 5)
        world.run()
        let violation = world.hostContext.checkers.violation
        #expect(violation == nil)
        let lost = zip(world.net.names, world.hostContext.checkers.players.map(\.lostCount))
        return Outcome(
            totals: world.hostContext.checkers.totals, lost: Dictionary(uniqueKeysWithValues: Array(lost)),
            congestedSeconds: world.hostContext.stage.counters[.congestedSeconds])
    }

    private func viewer(_ name: String, up: String = "", down: String = "", _ more: String = "") -> String {
        "{ name: '\(name)', on: 'b', up: 'delay=10ms \(up)', down: 'delay=10ms \(down)', \(more) }"
    }

    @Test(
        "On a link slower than the stream, repair loses little more than no repair",
        arguments: ["unicast", "group"], ["rate=900k", "rate=500k", "rate=900k queue=300ms"])
    func fullLink(mode: String, link: String) throws {
        let host = viewer("slow", down: link)
        let without = try run("latency: 500, repair: { mode: 'off' }", hosts: host)
        let with = try run("latency: 500, repair: { mode: '\(mode)', 'group-size': 10 }", hosts: host)
        #expect(with.totals.residualCount * 10 <= without.totals.residualCount * 12)
        #expect(with.repairPercent < 40)
        #expect(with.congestedSeconds >= 5)
    }

    @Test("A bottleneck whose queue is too short to see is found by capping repair")
    func shortQueue() throws {
        let outcome = try run("latency: 500", hosts: viewer("slow", down: "rate=800k queue=12ms"))
        #expect(outcome.congestedSeconds >= 3)
    }

    @Test("A group member with 20 % random loss keeps all the repair that the source allows one member")
    func randomLossInGroup() throws {
        let outcome = try run(
            "latency: 300, repair: { mode: 'group', 'group-size': 10 }", hosts: viewer("v", down: "loss=20%"))
        #expect(outcome.congestedSeconds == 0)
        #expect(outcome.repairPercent >= 12)
    }

    @Test(
        "At 20 % random loss and four round trips, repair does not back off",
        arguments: ["", "jitter=30ms ordered=true", "burst=4"])
    func randomLoss(more: String) throws {
        let link = "delay=25ms loss=20%"
        let outcome = try run(
            "latency: 200", seconds: 30,
            hosts: "{ name: 'v', on: 'b', up: '\(link)', down: '\(link) \(more)' }")
        #expect(outcome.congestedSeconds == 0)
        #expect(outcome.totals.residualCount <= (more.isEmpty ? 1 : 80))
        #expect(outcome.totals.recoveredCount > 400)
    }

    @Test("A longer route and an outage are no congestion")
    func routeAndOutage() throws {
        let host = viewer("v", up: "loss=10%", down: "loss=10% detour=40ms detour-every=3s cuts=7s+700ms")
        #expect(try run("latency: 400", hosts: host).congestedSeconds == 0)
    }

    @Test("In a tree, a viewer on a slow link costs its siblings and its parent nothing", arguments: [1, 4])
    func siblings(sourceChildren: Int) throws {
        let hosts = [
            viewer("top", "via: 'tree'"), viewer("sibling", "via: 'tree', count: 2, 'joins-within': '200ms'"),
            viewer("slow", down: "rate=500k", "via: 'tree', children: 0, 'joins-within': '500ms'"),
        ]
        let outcome = try run(
            "latency: 800, coordinator: {}", children: sourceChildren, hosts: hosts.joined(separator: ","))
        #expect(outcome.lost.filter { $0.value > 0 }.keys.sorted() == ["slow"])
        let start = try run(
            "latency: 800, coordinator: {}", children: sourceChildren, seconds: 4,
            hosts: hosts.joined(separator: ","))
        let later = outcome.totals.repairByteCount - start.totals.repairByteCount
        #expect(later * 5 <= outcome.totals.mediaByteCount - start.totals.mediaByteCount)
    }

    @Test("In a chain, a slow viewer does not take the place of its healthy parent")
    func chain() throws {
        let hosts =
            viewer("top", "via: 'tree'") + ","
            + viewer("slow", down: "rate=500k", "via: 'tree', 'joins-within': '500ms'")
        let outcome = try run("latency: 800, coordinator: {}", children: 1, hosts: hosts)
        #expect(outcome.lost["top"] == 0)
        #expect(outcome.congestedSeconds >= 5)
    }

    @Test(
        "The source's only child loses its children to one of them when its uplink slows down",
        arguments: [
            (1, 4, 1, "500k"), (2, 4, 1, "500k"), (6, 4, 1, "900k"), (3, 1, 1, "500k"), (5, 4, 2, "250k"),
        ])
    func slowUplink(viewerCount: Int, children: Int, stripes: Int, rate: String) throws {
        let hosts = [
            viewer("top", up: "rate=50M", "via: 'tree', children: \(children)"),
            viewer("v", "via: 'tree', count: \(viewerCount), children: \(children), 'joins-within': '500ms'"),
        ]
        let fault = "faults: [{ do: 'slow', to: 'top', way: 'up', rate: '\(rate)', at: '5s' }]"
        let outcome = try run(
            "latency: 800, coordinator: { stripes: \(stripes) }, \(fault)", children: 1, seconds: 20,
            hosts: hosts.joined(separator: ","))
        #expect(outcome.totals.residualCount > 0)
        #expect(outcome.totals.lastResidual < .seconds(15))
    }

    @Test("The source's only child gives its slot up when its downlink slows down")
    func slowDownlink() throws {
        let hosts = [
            viewer("top", down: "rate=50M", "via: 'tree'"),
            viewer("v", "via: 'tree', count: 3, 'joins-within': '500ms'"),
        ]
        let fault = "faults: [{ do: 'slow', to: 'top', way: 'down', rate: '500k', at: '3s' }]"
        let outcome = try run(
            "latency: 800, coordinator: {}, \(fault)", children: 1, seconds: 20,
            hosts: hosts.joined(separator: ","))
        for (name, count) in outcome.lost where name.hasPrefix("v") { #expect(count < 350, "\(name)") }
        #expect(outcome.lost["top"] ?? 0 > 700)
    }
}
