import FreshetCore
import FreshetOverlay
import FreshetWire

/// Tests of one node, which play its coordinator and all its neighbours.
protocol LoneNodeSuite {}

extension LoneNodeSuite {
    static var key: SipKey { SipKey(low: 7, high: 8) }
    static var epoch: UInt32 { 0xABC0 }

    static func address(_ number: UInt32) -> PeerAddress {
        PeerAddress(v4: 0x0A00_0000 + number, port: 5_000)
    }

    /// Member 1, with places for `limit` children.
    func node(limit: UInt32) -> TreeNode {
        var configuration = TreeNodeConfiguration()
        configuration.join.addresses = [Self.address(1)]
        var node = TreeNode(configuration: configuration, random: PRNG(seed: 1), now: .zero)
        node.connected(now: .zero)
        var welcome = WelcomeMessage()
        welcome.member = MemberID(1)
        welcome.slotLimit = limit
        welcome.keyPeriod = 10
        welcome.epoch = Self.epoch
        welcome.highestSequence = 1_000
        welcome.admissionKey = Self.key
        node.receive(.welcome(welcome), now: .zero)
        return node
    }

    func admissionToken(parent: UInt32, child: UInt32, isBackup: Bool = false) -> AdmissionToken {
        let stripe = StripeSet(0)
        return AdmissionToken(
            epoch: Self.epoch, parent: MemberID(parent), child: MemberID(child),
            stripes: isBackup ? [] : stripe,
            backupStripes: isBackup ? stripe : [], keyPeriod: 10, serial: 100 * parent + child,
            seenAt: Self.address(child), isPortKnown: true, key: Self.key)
    }

    func hear(_ message: LinkMessage, from number: UInt32, _ node: inout TreeNode, at now: Instant) {
        let address = Self.address(number)
        withLinkBytes(message) { _ = node.read($0, from: address, now: now) }
    }

    func withLinkBytes(_ message: LinkMessage, _ body: (RawSpan) -> Void) {
        var bytes = [UInt8](repeating: 0, count: LinkMessage.byteCountLimit)
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        let count = message.write(into: &raw, ssrc: Self.epoch)
        body(span.bytes.extracting(first: count))
    }

    func subscribe(_ child: UInt32, to node: inout TreeNode, at now: Instant) {
        let requested = Subscription(
            cookie: UInt64(child), nonce: UInt64(child), stripes: StripeSet(0), fromSequence: 1_001,
            fromKeyframe: false,
            admissionToken: admissionToken(parent: 1, child: child))
        hear(.subscribe(requested), from: child, &node, at: now)
    }

    func pass(_ node: inout TreeNode, until end: Instant) {
        while let deadline = node.nextDeadline, deadline < end { node.advance(to: deadline) }
        node.advance(to: end)
    }

    func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }
}
