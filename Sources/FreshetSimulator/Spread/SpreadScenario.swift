package import FreshetCore

/// A scenario in which one member sends one message to all others.
package struct SpreadScenario: Sendable {
    /// Its name.
    package let name: String
    /// Members, the sender and the crashed ones included.
    package var nodeCount: Int
    /// How long the message has to spread.
    package var duration: Nanoseconds
    /// Datagrams lost, in parts per million.
    let loss: UInt64
    /// Members that crash just before the message is sent, in parts per million.
    let crashShare: UInt64
    /// The mean one-way delay.
    let delay: Nanoseconds
    /// How long a host's uplink takes for one datagram.
    let sendInterval: Nanoseconds
    /// Children of a member of the tree.
    let childCount: Int
    /// Transmissions to one member at most, where messages are acknowledged.
    let tryCount: Int
    /// How long members gossip before the message, to find peers.
    let warmUpInterval: Nanoseconds

    private static let form = ScenarioForm.form(
        "a spread scenario",
        [
            StageParameter("summary", .text, default: "", "one sentence"),
            StageParameter("duration", .seconds, default: "10s", "how long the message has to spread"),
        ])
    private static let spreadForm = ScenarioForm.form(
        "spread",
        [
            StageParameter("nodes", .integer(2...1_000_000), default: "1000", "members"),
            StageParameter("loss", .ratio, default: "0", "datagrams lost"),
            StageParameter("crashed", .ratio, default: "0", "members that crash just before the message"),
            StageParameter("delay", .duration, default: "25ms", "mean one-way delay"),
            StageParameter("send-time", .duration, default: "1ms", "a host's time to send one datagram"),
            StageParameter("children", .integer(1...1000), default: "4", "children of a member of the tree"),
            StageParameter("tries", .integer(1...100), default: "5", "transmissions without an ACK"),
            StageParameter("warm-up", .duration, default: "8s", "gossip before the message"),
        ])

    /// The scenario in the JSON5 `text`; `nil` when it is of another kind.
    package init?(_ text: String, name: String, file: String) throws(TextError) {
        let root = try JSON5Parser.parse(text, file: file)
        guard let spread = root["spread"] else { return nil }
        let whole = try ScenarioForm.read(root, as: SpreadScenario.form, apart: ["spread"])
        let words = try ScenarioForm.read(spread, as: SpreadScenario.spreadForm)
        self.name = name
        duration = whole.duration("duration") ?? .zero
        nodeCount = words.integer("nodes") ?? 2
        loss = UInt64(words.partsPerMillion("loss"))
        crashShare = UInt64(words.partsPerMillion("crashed"))
        delay = words.duration("delay") ?? .zero
        sendInterval = words.duration("send-time") ?? .zero
        childCount = words.integer("children") ?? 1
        tryCount = words.integer("tries") ?? 1
        warmUpInterval = words.duration("warm-up") ?? .zero
    }
}
