internal import FreshetCore
internal import FreshetWire

/// Tells the user of other hosts that send to a sender's groups, once for each.
struct OtherSenders {
    /// So many are reported at most: forged datagrams must not fill a log.
    private static let limit = 16

    private var reported: [(host: PeerAddress, destination: Int)] = []

    /// `sender` sends to `group`, which is destination number `index`.
    mutating func note(
        _ sender: PeerAddress, in group: PeerAddress, index: Int, by output: some SenderOutput,
        context: inout StageContext
    ) {
        // Each source of an SSM group is a channel of its own.
        guard !group.isSourceSpecificGroup, reported.count < Self.limit,
            !reported.contains(where: { $0.destination == index && $0.host.isSameHost(as: sender) })
        else { return }
        reported.append((sender, index))
        context.report(
            .notice(
                "another sender, \(output.describe(sender, of: nil)), sends to \(output.describe(group, of: index)) too, "
                    + "and players mix the two streams; give each its own group"))
    }
}
