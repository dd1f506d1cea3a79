internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// Which rendition a sending stage has, and so where it sends: its other parameters are those of the source.
struct SentRendition {
    /// The parameters that say so.
    static let parameters = [
        StageParameter(
            "rendition", .text, default: "",
            "the entry of renditions that this stage sends; it has its own tree, and the following group addresses"
        ),
        StageParameter("renditions", .text, default: "", "all renditions of the stream, as for scale"),
    ]

    /// The name of the tree for the rendition that `arguments` name, of the stream `name`; `nil` if they name none.
    static func tree(of name: String, _ arguments: StageArguments) -> String? {
        (try? RenditionPlan(arguments.text("rendition")))?.rendition.tree(of: name)
    }

    let plan: RenditionPlan
    private let all: [RenditionPlan]

    /// The rendition of a stage with `arguments`; `nil` for the source.
    init?(_ arguments: StageArguments) throws(StageError) {
        let text = arguments.text("rendition")
        if text.isEmpty { return nil }
        plan = try RenditionPlan(text)
        all = try RenditionPlan.list(arguments.text("renditions"))
        guard all.contains(plan) else { throw .usage("the rendition '\(text)' is not among renditions") }
    }

    /// This rendition's addresses, where the source has `group` and `island`. Throws if two streams would share one.
    func addresses(group: StreamURL?, island: StreamURL?) throws(StageError) -> (
        group: StreamURL?, island: StreamURL?
    ) {
        var (used, own) = ([group, island].compactMap { $0?.address }, (group: group, island: island))
        for (index, other) in all.enumerated() {
            var moved = (group: group, island: island)
            moved.group?.address = try address(of: other, number: index + 1, beside: group?.address)
            if let address = island?.address {
                moved.island?.address = SentRendition.address(index + 1, after: address)
            }
            if group == nil, other.group != nil {
                throw .usage(
                    "the rendition \(other.rendition) has a group, so the source needs one in --to too"
                )
            }
            for case let address? in [moved.group?.address, moved.island?.address] {
                guard address.isMulticast, !used.contains(where: address.isSameHost) else {
                    throw .usage(
                        "the rendition \(other.rendition) cannot have \(address.host), which is taken or no group; "
                            + "keep the addresses after the source's free, or write \(other.rendition):RATE@GROUP"
                    )
                }
                used.append(address)
            }
            if other == plan { own = moved }
        }
        return own
    }

    private func address(of plan: RenditionPlan, number: Int, beside source: SocketAddress?)
        throws(StageError)
        -> SocketAddress
    {
        let source = source ?? .any(.ipv4, port: 0)
        guard let text = plan.group else { return SentRendition.address(number, after: source) }
        guard let address = SocketAddress(text.filter { !"[]".contains($0) }, port: source.port),
            address.family == source.family || source.isAny
        else {
            throw .usage(
                "the group of \(plan.rendition) must be an address like the source's, without a port, not '\(text)'"
            )
        }
        return address.with(scope: source.scope)
    }

    private static func address(_ count: Int, after address: SocketAddress) -> SocketAddress {
        let (high, low) = address.mapped
        return SocketAddress(mapped: high, low &+ UInt64(count), port: address.port, scope: address.scope)
    }
}

/// `rendition-send`: sends a rendition to its group; see ``SendStage``.
struct RenditionSendVariant: SendVariant {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "rendition-send", summary: "sends a rendition to the multicast group that belongs to it",
            takes: .rtp, gives: .none,
            parameters: [
                StageParameter(
                    "to", .text, default: nil, "the source's destinations; the first rtp:// group counts")
            ] + SentRendition.parameters + SendParameters.all,
            example:
                "demux input=a.ts ! packetize ! pace ! depacketize ! scale renditions=90p:90k ! packetize ! rendition-send "
                + "to=rtp://239.77.1.1:5004 rendition=90p:90k renditions=90p:90k"
        )
        .declaring(.networkOutput)
        .with([.sendsDatagrams, .countsBytes], rules: rules)
    }

    private static let rules = StageRules(
        outputName: .scheme,
        destination: { arguments in (try? url(arguments)).map { "\($0)" } },
        significantText: { name, text, _ in
            name == "to" ? AnnouncedGroups.group(among: text).map { "\($0)" } : text
        })

    /// Where a stage with `arguments` sends.
    static func url(_ arguments: StageArguments) throws(StageError) -> StreamURL {
        let source = AnnouncedGroups.group(among: arguments.text("to"))
        guard let url = try SentRendition(arguments)?.addresses(group: source, island: nil).group else {
            throw .usage(
                "renditions need the address of an rtp:// multicast group, not '\(arguments.text("to"))'")
        }
        return url
    }

    static func requests(_ arguments: StageArguments) throws(StageError) -> [DestinationRequest] {
        [SendParameters.request(try url(arguments), arguments)]
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SendStage<RenditionSendVariant>.self, in: $0) }
