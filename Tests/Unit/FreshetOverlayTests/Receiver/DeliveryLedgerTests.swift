import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// A ledger of a receiver that was admitted at second 100, with a latency of 200 ms.
private final class LedgerBench {
    var ledger: DeliveryLedger
    var context: StageContext

    init(wantsPast: Bool = false) {
        ledger = DeliveryLedger(firstEpoch: 5, latency: .milliseconds(200), wantsPast: wantsPast)
        context = StageContext(
            pool: PacketPool(slotCount: 256), random: PRNG(seed: 1), now: .zero + .seconds(100))
        ledger.noteAdmission(now: context.now)
    }

    var lostCount: Int { context.counters[.lost] }

    func pass(_ seconds: Int64) {
        context.now = context.now + .seconds(seconds)
        ledger.advance(context: &context)
    }

    /// Tells of the run `ssrc`, which began `age` seconds ago with packet 1000.
    func announce(_ ssrc: UInt32, age: Int64 = 0, newest: Int64? = nil, hasEnded: Bool = false) {
        var state = RunState(epoch: ssrc)
        state.beginning = RunBeginning(first: 1000, at: context.now - .seconds(age))
        (state.oldest, state.newest, state.hasEnded) = (1000, newest, hasEnded)
        ledger.note(state, now: context.now)
    }

    /// The epochs of those of `numbers` that pass.
    @discardableResult
    func give(_ ssrc: UInt32, _ numbers: some Sequence<Int64>) -> [UInt32] {
        var batch = PacketBatch(capacity: 256)
        for number in numbers {
            guard let packet = context.allocate() else { break }
            (packet.info.ssrc, packet.info.extendedSequence, packet.info.arrival) = (
                ssrc, number, context.now
            )
            batch.append(packet)
        }
        ledger.admit(&batch, from: 0, context: &context)
        return (0..<batch.count).map { batch[$0].info.epoch }
    }

    func close(isStopped: Bool = false) -> [String] {
        ledger.closeAll(isStopped: isStopped, context: &context)
        var notices: [String] = []
        while case .notice(let text)? = context.events.popFirst() { notices.append(text) }
        return notices
    }
}

struct DeliveryLedgerTests {
    @Test("A receiver that was there before a run counts its missing beginning and end, and says so")
    func both() {
        let bench = LedgerBench()
        bench.announce(2)
        bench.give(2, [1012, 1010, 1011])
        bench.pass(1)
        #expect(bench.lostCount == 10)
        bench.announce(2, age: 1, newest: 1042, hasEnded: true)
        #expect(
            bench.close() == [
                "the first 10 packets of the stream are missing",
                "the last 30 packets of the stream are missing",
            ])
        #expect(bench.lostCount == 40)
    }

    @Test(
        "One that comes later has lost nothing, and is told what it lacks only if it has asked for the start",
        arguments: [false, true])
    func late(wantsPast: Bool) {
        let bench = LedgerBench(wantsPast: wantsPast)
        bench.announce(2, age: 60)
        bench.give(2, 7000...7010)
        let told = ["the first 6000 packets of the stream are missing: no peer has served them"]
        #expect(bench.close() == (wantsPast ? told : []) && bench.lostCount == 0)
    }

    @Test func `the tree's word on the beginning will do while the directory is away`() {
        let bench = LedgerBench(wantsPast: true)
        var state = RunState(epoch: 2)
        state.beginning = RunBeginning(first: 1000, at: bench.context.now - .seconds(60))
        bench.ledger.note(state, now: bench.context.now)
        bench.give(2, 7000...7010)
        #expect(
            bench.close() == ["the first 6000 packets of the stream are missing: no peer has served them"])
    }

    @Test(arguments: [1000, nil] as [Int64?])
    func `an end that only the holders show may be too early`(first: Int64?) {
        let bench = LedgerBench()
        bench.announce(2)
        bench.give(2, 1000...1099)
        var message = HoldersMessage()
        message.epoch = 2
        message.first = first
        message.highest = 1099
        message.hasEnded = true
        bench.ledger.note(RunState(message, now: bench.context.now), now: bench.context.now)
        bench.give(4, [7])
        let doubt = "the source has restarted; the end of its last stream may be missing"
        #expect(bench.close() == (first == nil ? [doubt] : []))
    }

    @Test("A run is one epoch across any silence, and a parent's history after that is dropped")
    func rejoin() {
        let bench = LedgerBench()
        #expect(bench.give(2, 1000...1099).allSatisfy { $0 == 5 })
        bench.pass(160)
        #expect(bench.give(2, 1050...1101) == [5, 5] && bench.context.counters[.late] == 50)
        #expect(bench.give(4, [7]) == [6])
        #expect(bench.close() == ["the source has restarted; the end of its last stream may be missing"])
    }

    @Test("A whole run that went by is counted")
    func skipped() {
        let bench = LedgerBench()
        bench.announce(2, newest: 1499, hasEnded: true)
        bench.announce(4)
        bench.give(4, [1000])
        #expect(bench.close() == ["none of the stream's 500 packets has arrived"] && bench.lostCount == 500)
    }

    @Test(
        "A stop counts what is known to be missing in a silence, and not what is in flight",
        arguments: [0, 10] as [Int64])
    func stop(silence: Int64) {
        let bench = LedgerBench()
        bench.announce(2, newest: 1300)
        bench.give(2, 1000...1100)
        bench.pass(silence)
        let told = ["at least the last 200 packets of the stream are missing"]
        #expect(bench.close(isStopped: true) == (silence > 0 ? told : []))
        #expect(bench.lostCount == (silence > 0 ? 200 : 0))
    }

    @Test("A run that has ended is not given again, but a new one under the same SSRC is")
    func sameSSRC() {
        let bench = LedgerBench()
        bench.announce(2, newest: 1009, hasEnded: true)
        bench.pass(1)
        bench.give(2, 1000...1009)
        bench.ledger.closeEnded(context: &bench.context) { _ in false }
        bench.pass(2)
        bench.announce(2, age: 3)
        #expect(bench.give(2, [1000]) == [])
        bench.announce(2)
        #expect(bench.give(2, [1000]) == [6] && bench.close() == [] && bench.lostCount == 0)
    }

    @Test(
        arguments: [([1200, 1002], 298), ([1002, 1200], 100), ([1200, 1002, 1201], 99)] as [([Int64], Int)])
    func `the end begins after the last packet that the reorder buffer keeps`(
        numbers: [Int64], lostCount: Int
    ) {
        let bench = LedgerBench()
        bench.announce(2)
        bench.give(2, [1000, 1001] + numbers)
        bench.announce(2, newest: 1300, hasEnded: true)
        _ = bench.close()
        #expect(bench.lostCount == lostCount)
    }

    @Test("A last packet far ahead counts as lost if the reorder buffer has dropped it", arguments: [0, 1])
    func droppedLast(pauseSeconds: Int64) {
        let bench = LedgerBench()
        bench.announce(2)
        bench.give(2, [1000, 1200])
        bench.pass(pauseSeconds)
        bench.give(2, 1001..<1200)
        bench.announce(2, age: pauseSeconds, newest: 1200, hasEnded: true)
        #expect(bench.close() == (pauseSeconds == 0 ? ["the last packet of the stream is missing"] : []))
    }
}
