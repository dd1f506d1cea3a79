import FreshetCore
import FreshetOverlay
import Testing

@Suite struct PendingRetransmissionsTests {
    private let now = Instant.zero + .seconds(10)
    private let holdOff = Nanoseconds.milliseconds(10)

    @Test func manyRequestsAreOneAnswer() {
        var answers = PendingRetransmissions(capacity: 16)
        for round in 0..<5 {
            let isNew = answers.request(7, scope: .group, due: now, holdOff: holdOff, now: now)
            #expect(isNew == (round == 0))
        }
        answers.advance(to: now)
        let first = answers.next()?.sequence
        let second = answers.next()?.sequence
        #expect(first == 7 && second == nil)
        answers.finish(7, now: now)
        let soon = now + .milliseconds(9)
        let isTooSoon = !answers.request(7, scope: .group, due: soon, holdOff: holdOff, now: soon)
        #expect(isTooSoon)
        let later = now + .milliseconds(11)
        let isNew = answers.request(7, scope: .group, due: later, holdOff: holdOff, now: later)
        #expect(isNew)
    }

    @Test func aRepairThatIsHeardIsNotGivenAgain() {
        var answers = PendingRetransmissions(capacity: 16)
        _ = answers.request(7, scope: .segment, due: now + holdOff, holdOff: holdOff, now: now)
        let time = answers.noteRepair(7, now: now + .milliseconds(2))
        #expect(time == .milliseconds(2))
        answers.advance(to: now + .seconds(1))
        let next = answers.next()?.sequence
        #expect(next == nil)
    }

    @Test func theMediaPortIsUsedOnlyIfARequesterNeedsIt() {
        var answers = PendingRetransmissions(capacity: 16)
        let requests: [(Int64, RetransmissionPort)] = [
            (7, .control), (7, .control), (8, .control), (8, .media), (9, .media), (9, .control),
        ]
        for (sequence, port) in requests {
            _ = answers.request(sequence, scope: .group, port: port, due: now, holdOff: holdOff, now: now)
        }
        answers.advance(to: now)
        var ports: [RetransmissionPort] = []
        while let answer = answers.next() { ports.append(answer.port) }
        #expect(ports == [.control, .media, .media])
    }

    @Test func aRetransmissionOnTheControlPortDoesNotAnswerARequestForTheMediaPort() {
        var answers = PendingRetransmissions(capacity: 16)
        _ = answers.noteRepair(7, port: .control, now: now)
        let isRepeated = answers.request(
            7, scope: .group, port: .control, due: now, holdOff: holdOff, now: now)
        let isNew = answers.request(7, scope: .group, port: .media, due: now, holdOff: holdOff, now: now)
        #expect(!isRepeated && isNew)
        _ = answers.noteRepair(7, port: .control, now: now)
        answers.advance(to: now)
        let port = answers.next()?.port
        #expect(port == .media)
        answers.finish(7, now: now)
        for port in [RetransmissionPort.media, .control] {
            let isRepeated = answers.request(
                7, scope: .group, port: port, due: now, holdOff: holdOff, now: now)
            #expect(!isRepeated)
        }
    }

    @Test func oneRequesterIsAnsweredAloneAndTwoTogether() {
        var answers = PendingRetransmissions(capacity: 16)
        _ = answers.request(7, scope: .segment, onlyRequester: Peer(1), due: now, holdOff: holdOff, now: now)
        _ = answers.request(8, scope: .segment, onlyRequester: Peer(1), due: now, holdOff: holdOff, now: now)
        _ = answers.request(8, scope: .segment, onlyRequester: Peer(2), due: now, holdOff: holdOff, now: now)
        answers.advance(to: now)
        let first = answers.next()?.destination
        let second = answers.next()?.destination
        #expect(first == .peer(Peer(1)))
        #expect(second == .segment)
    }

    @Test func onlyASecondRequestShowsThatNobodyAnswered() {
        var answers = PendingRetransmissions(capacity: 16)
        let first = answers.isUnanswered(7, retryTimeout: holdOff, now: now)
        let soon = answers.isUnanswered(7, retryTimeout: holdOff, now: now + .milliseconds(2))
        let later = answers.isUnanswered(7, retryTimeout: holdOff, now: now + .milliseconds(12))
        #expect(!first && !soon && later)
        _ = answers.noteRepair(7, now: now + .milliseconds(13))
        let again = answers.isUnanswered(7, retryTimeout: holdOff, now: now + .milliseconds(30))
        #expect(!again)
    }
}
