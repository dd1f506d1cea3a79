import FreshetCore
import FreshetSimulator
import Testing

struct SpreadResultTests {
    @Test(
        "Under loss and crashes gossip reaches all with no busy member, unicast loads the sender, and a tree loses branches"
    )
    func methods() throws {
        let text = try #require(BuiltInScenarios.text(of: "gossip"))
        var scenario = try #require(try SpreadScenario(text, name: "gossip", file: ""))
        scenario.nodeCount = 60
        let result = SpreadResult(running: scenario, seed: 1)
        let rows = Dictionary(uniqueKeysWithValues: result.rows.map { ($0.method, $0) })
        let (unicast, tree) = (try #require(rows["unicast with ACKs"]), try #require(rows["tree with ACKs"]))
        let gossip = try #require(rows["gossip"])
        #expect(gossip.receiverCount == 47 && gossip.reachedCount == 47 && unicast.reachedCount == 47)
        #expect(tree.reachedCount < 47 && gossip.busiestCount < unicast.busiestCount / 2)
        #expect(result == SpreadResult(running: scenario, seed: 1))
    }

    @Test("On a perfect network unicast and a tree send one copy to each member")
    func perfect() throws {
        let scenario = try #require(try SpreadScenario("{ spread: { nodes: 9 } }", name: "a", file: ""))
        let rows = SpreadResult(running: scenario, seed: 1).rows
        #expect(rows.map(\.reachedCount) == [8, 8, 8, 8, 8])
        #expect(rows.prefix(4).map(\.messageCount) == [8, 16, 8, 16])
        #expect(rows.prefix(4).map(\.copyCount) == [8, 8, 8, 8])
    }
}
