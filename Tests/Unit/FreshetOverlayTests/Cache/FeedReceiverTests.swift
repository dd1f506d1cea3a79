import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// A coordinator and a holder that never answer.
private final class SilentLinks: CoordinatorLink, FeedLink {
    func next() -> LinkEvent? { nil }
    func next() -> FeedEvent? { nil }
    func send(_ text: [UInt8]) {}
    func send(_ request: FeedRequest, to holder: Holder) {}
    func reopen() -> Bool { false }
    func takeNotice() -> String? { nil }
    func close() {}
}

@Suite struct FeedReceiverTests {
    @Test(
        "Ending in a run that has brought nothing is a failure only if no earlier run was delivered",
        arguments: [true, false])
    func emptyRun(followsDelivery: Bool) throws {
        var context = StageContext(pool: PacketPool(slotCount: 64), random: PRNG(seed: 1), now: .zero)
        var plan = FetchPlan()
        var output = PacketBatch(capacity: 16)
        plan.from = .earliest
        let directory = DirectoryClient(SilentLinks(), access: JoinMessage(), as: .cache)
        let feed = FeedReceiver(
            plan, stays: false, authentication: nil,
            member: CacheMember(CacheMember.Configuration(), cache: nil, directory: directory),
            link: SilentLinks(), now: .zero)
        var failure: StageError?
        func run() {
            for _ in 0..<100 where failure == nil {
                context.now = context.now + .milliseconds(100)
                do { try feed.run(into: &output, context: &context) } catch { failure = error }
            }
        }
        func announce(_ epoch: UInt32) throws {
            var message = HoldersMessage()
            (message.epoch, message.first, message.highest) = (epoch, 1, 1)
            try feed.take(message, now: context.now)
        }
        if followsDelivery {
            try announce(2)
            guard var packet = context.allocate() else { throw StageError.failure("no packet") }
            packet.append(rtp(1).span.bytes)
            (packet.info.ssrc, packet.info.extendedSequence) = (2, 1)
            feed.takeLive(packet, now: context.now)
            run()
        }
        try announce(4)
        run()
        feed.stop(now: context.now)
        run()
        let count = output.count
        #expect(count == (followsDelivery ? 1 : 0) && (failure == nil) == followsDelivery)
        output.removeAll()
    }
}
