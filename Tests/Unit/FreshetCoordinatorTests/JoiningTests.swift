import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

/// Members whose control connection has broken on their side alone: they are back before the coordinator knows of it.
@Suite struct JoiningTests {
    /// The member of `connection` joins by another one.
    private func comeBack(
        _ connection: UInt32, _ role: JoinMessage.Role, to bench: CoordinatorBench,
        following epoch: UInt32 = 0
    ) -> UInt32 {
        let member = bench.member(connection)
        let key = SipKey(low: 1, high: 2).derived(for: UInt64(member.number))
        var place = StripeReport()
        place.parent = bench.parent(connection) ?? .none
        return bench.join(role) {
            $0.resuming = member
            $0.proof = JoinMessage.proof(of: member, under: key)
            $0.stripeReports = [place]
            if role != .source { $0.epoch = epoch }
        }
    }

    @Test func theSourceIsTheSourceStill() {
        // Nor is it one too many.
        let bench = CoordinatorBench { $0.memberLimit = 2 }
        let first = bench.join(.source)
        let viewer = bench.join()
        let second = comeBack(first, .source, to: bench)
        #expect(bench.member(second) == bench.member(first))
        #expect(bench.outputs.contains { $0.connection == first && $0.closes && !$0.isFinal })
        bench.coordinator.disconnected(first, now: bench.now)
        bench.pass(.seconds(20))
        #expect(bench.memberCount == 2 && bench.parent(viewer) == bench.member(second))
        bench.say(
            .streamState(StreamStateMessage(epoch: 0xABC0, hasEnded: true, highestSequence: 1, keyPeriod: 0)),
            second)
        #expect(bench.hasEnded)
    }

    @Test func aRelayKeepsItsNumberAndItsChildren() throws {
        let bench = CoordinatorBench()
        _ = bench.join(.source, children: 1)
        let relay = bench.join(children: 2)
        let child = bench.join(children: 2)
        try #require(bench.parent(child) == bench.member(relay))
        let again = comeBack(relay, .viewer, to: bench)
        #expect(bench.member(again) == bench.member(relay))
        bench.coordinator.disconnected(relay, now: bench.now)
        bench.pass(.seconds(20))
        #expect(bench.memberCount == 3 && bench.parent(child) == bench.member(again))
    }

    @Test func whatWasAskedOnTheBrokenConnectionNeedsNoAnswer() {
        let bench = CoordinatorBench()
        _ = bench.join(.source, children: 1)
        let accused = bench.join(children: 2)
        let child = bench.join(children: 2)
        bench.pass(.seconds(1))
        bench.say(.starving(StarvingMessage(stripes: StripeSet(0), parent: bench.member(accused))), child)
        for message in bench.take(child) {
            if case .probe(let probe) = message { bench.say(.probeReply(probe), child) }
        }
        _ = comeBack(accused, .viewer, to: bench)
        bench.pass(.seconds(1))
        #expect(bench.coordinator.record(of: bench.member(accused)) != nil)
        #expect(bench.memberCount == 3)
    }

    @Test func `who comes to a group that has begun waits for nobody, however few are left`() {
        let bench = CoordinatorBench { $0.waitForMembers = 2 }
        let source = bench.join(.source)
        let first = [bench.join(), bench.join()]
        #expect(first.allSatisfy { bench.parent($0) == bench.member(source) })
        for viewer in first { bench.say(.leave(LeaveMessage()), viewer) }
        bench.pass(.seconds(2))
        #expect(bench.memberCount == 1)
        let late = bench.join()
        #expect(bench.parent(late) == bench.member(source))
    }

    /// Member `number` of the coordinator's former life is back, and had `parent` on each of so many stripes.
    private func resume(
        _ number: UInt32, _ role: JoinMessage.Role, to bench: CoordinatorBench, parent: MemberID = .none,
        stripeCount: UInt8 = 1
    ) -> UInt32 {
        let member = MemberID(number)
        let key = SipKey(low: 1, high: 2).derived(for: UInt64(number))
        return bench.join(role) { join in
            join.resuming = member
            join.proof = JoinMessage.proof(of: member, under: key)
            join.stripeReports = (0..<stripeCount).map { stripe in
                var place = StripeReport()
                place.stripe = stripe
                place.parent = parent
                return place
            }
        }
    }

    @Test func `nor does who comes to one that began before the coordinator did`() {
        let bench = CoordinatorBench { $0.waitForMembers = 3 }
        let source = resume(70, .source, to: bench)
        _ = resume(71, .viewer, to: bench, parent: MemberID(70))
        let late = bench.join()
        #expect(bench.parent(late) == bench.member(source))
    }

    @Test func `who comes back to a stream that is split otherwise is given new slots at once`() {
        for (former, present) in [(1, 4), (4, 1)] as [(UInt8, Int)] {
            let bench = CoordinatorBench { $0.stripeCount = present }
            let source = resume(70, .source, to: bench, stripeCount: former)
            let viewer = resume(71, .viewer, to: bench, parent: MemberID(70), stripeCount: former)
            #expect(bench.member(viewer) == MemberID(71))
            let isAssigned = bench.take(viewer).contains { message in
                if case .assign(let assign) = message { return assign.stripes == StripeSet(first: present) }
                return false
            }
            #expect(isAssigned)
            #expect((0..<present).allSatisfy { bench.parent(viewer, $0) == bench.member(source) })
        }
    }

    @Test func `who comes after the end waits for the next source, and hears nothing of the one before`() {
        let bench = CoordinatorBench()
        let first = bench.join(.source)
        let former = bench.join()
        let end = StreamStateMessage(epoch: 0xABC0, hasEnded: true, highestSequence: 900, keyPeriod: 1)
        bench.say(.streamState(end), first)
        bench.coordinator.disconnected(first, now: bench.now)
        let early = [bench.join(), bench.join(.relay), bench.join(.standby)]
        // Key periods go by, and one of them loses its connection for a moment.
        bench.pass(.seconds(130))
        for connection in early { bench.report(connection) }
        let back = comeBack(early[0], .viewer, to: bench)
        #expect(bench.member(back) == bench.member(early[0]))
        for connection in early + [back] {
            for message in bench.take(connection) {
                switch message {
                case .welcome(let welcome): #expect(welcome.epoch == 0 && welcome.highestSequence == 0)
                case .streamState(let state): #expect(state.epoch == 0 && !state.hasEnded)
                case .assign, .regraft, .leave: #expect(connection == early[0], "\(message)")
                default: break
                }
            }
        }
        // Who had a part in the stream is told that it is over.
        let late = comeBack(former, .viewer, to: bench, following: 0xABC0)
        #expect(bench.take(late).contains(.leave(LeaveMessage(reason: "the stream is over"))))
        _ = bench.join(.source) { $0.epoch = 0xABC2 }
        for connection in [back, early[1], early[2]] {
            #expect(bench.coordinator.depth(of: bench.member(connection), stripe: 0) != nil)
        }
    }

    @Test func `a second source takes the place of one that gives no sign of life`() {
        let bench = CoordinatorBench()
        let first = bench.join(.source)
        let viewer = bench.join()
        bench.pass(.seconds(20))
        let second = bench.join(.source) { $0.epoch = 0xABC2 }
        let state = StreamStateMessage(epoch: 0xABC2, hasEnded: false, highestSequence: 7, keyPeriod: 1)
        bench.say(.streamState(state), second)
        #expect(bench.take(second).isEmpty && bench.parent(viewer) == bench.member(first))
        bench.pass(.milliseconds(600))
        #expect(bench.parent(viewer) == bench.member(second))
        #expect(bench.highestSequence == 7 && bench.memberCount == 2)
        #expect(bench.outputs.contains { $0.connection == first && $0.closes && !$0.isFinal })
    }

    @Test func `a second source is refused when the first answers, and told what to do`() {
        let bench = CoordinatorBench()
        let first = bench.join(.source)
        bench.pass(.seconds(20))
        _ = bench.take(first)
        let second = bench.join(.source) { $0.epoch = 0xABC2 }
        for message in bench.take(first) {
            if case .probe(let probe) = message { bench.say(.probeReply(probe), first) }
        }
        let isTold = bench.take(second).contains { message in
            if case .leave(let leave) = message { return leave.reason.contains("end that one") }
            return false
        }
        #expect(isTold)
        bench.pass(.seconds(1))
        #expect(bench.memberCount == 1 && bench.coordinator.record(of: bench.member(first)) != nil)
    }

    @Test func `a source whose own input restarts says so, and everybody is told`() {
        let bench = CoordinatorBench()
        let source = bench.join(.source)
        let viewer = bench.join()
        func say(_ epoch: UInt32, _ sequence: Int64) {
            let state = StreamStateMessage(
                epoch: epoch, hasEnded: false, highestSequence: sequence, keyPeriod: 1)
            bench.say(.streamState(state), source)
        }
        say(0xABC0, 900)
        _ = bench.take(viewer)
        say(0xABC2, 7)
        #expect(bench.highestSequence == 7)
        let told = bench.take(viewer).compactMap { message -> StreamStateMessage? in
            if case .streamState(let state) = message { return state }
            return nil
        }
        #expect(told.map(\.epoch) == [0xABC2] && told.map(\.highestSequence) == [7])
    }
}
