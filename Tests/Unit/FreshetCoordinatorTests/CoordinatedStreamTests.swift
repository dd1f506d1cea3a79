import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

/// Every token is a viewer's or a source's that has expired, unless it is called fresh.
private struct Tokens: TokenReader {
    func read(_ text: String, stream: String) -> TokenReading {
        text.isEmpty
            ? .otherForm
            : .authentic(text.hasSuffix("source") ? .source : .viewer, hasExpired: !text.hasPrefix("fresh"))
    }

    func sourceToken(of stream: String) -> String? { "fixed" }
}

/// A stream at a coordinator with the key `key`, behind its access check.
private final class StreamBench {
    let stream: CoordinatedStream
    var now = Instant.zero + .seconds(10)
    /// The last connection, and what each was sent.
    private(set) var last: UInt32 = 0
    private(set) var sent: [UInt32: [ControlMessage]] = [:]
    private let access = AccessControl(fixedToken: "", requiresToken: true, tokens: Tokens())

    init(key: UInt64 = 1) {
        let coordinator = Coordinator(
            configuration: CoordinatorConfiguration(), key: SipKey(low: key, high: 2), random: PRNG(seed: key)
        )
        stream = CoordinatedStream(name: "live", coordinator)
    }

    /// The credential that a join gets; `nil` if it is refused.
    @discardableResult
    func join(
        _ token: String, as former: MemberCredential? = nil, _ change: (inout JoinMessage) -> Void = { _ in }
    ) -> MemberCredential? {
        var join = JoinMessage()
        last += 1
        (join.stream, join.token, join.childLimit) = ("live", token, 1)
        join.addresses = [PeerAddress(v4: 0x0A00_0000 | last, port: 5004)]
        former?.prove(in: &join)
        change(&join)
        guard access.refusal(of: &join, to: stream) == nil else { return nil }
        if let welcome = stream.admit(join, on: last, observed: join.addresses[0], now: now) {
            sent[last] = [.welcome(welcome)]
        }
        drain()
        guard case .welcome(let welcome)? = sent[last]?.first else { return nil }
        return MemberCredential(member: welcome.member, key: welcome.admissionKey)
    }

    @discardableResult
    func source(_ epoch: UInt32, token: String = "fresh source", as former: MemberCredential? = nil)
        -> MemberCredential?
    {
        join(token, as: former) {
            ($0.role, $0.epoch, $0.origin) = (
                .source, epoch, StreamOrigin(first: 70_000, ageMilliseconds: 500)
            )
        }
    }

    func say(_ message: ControlMessage, _ connection: UInt32) {
        stream.coordinator.receive(message, from: connection, observed: PeerAddress(v4: 1, port: 1), now: now)
        drain()
    }

    func end(_ epoch: UInt32, _ connection: UInt32) {
        say(
            .streamState(
                StreamStateMessage(epoch: epoch, hasEnded: true, highestSequence: 71_000, keyPeriod: 1)),
            connection)
        stream.disconnected(connection, now: now)
    }

    func parent(of credential: MemberCredential?) -> MemberID? {
        credential.flatMap { stream.coordinator.parent(of: $0.member, stripe: 0) }
    }

    private func drain() {
        while let output = stream.coordinator.nextMessage() {
            sent[output.connection, default: []].append(output.message)
        }
    }
}

struct CoordinatedStreamTests {
    @Test(
        "With an expired token a member comes back: to the tree, the directory, the next run and another coordinator"
    )
    func expired() throws {
        let bench = StreamBench()
        bench.source(2)
        let member = try #require(bench.join("fresh"))
        #expect(bench.join("old") == nil && bench.join("", as: member) == nil)
        #expect(bench.join("old", as: member) == member)
        #expect(bench.join("old", as: member) { $0.idle = .viewer } == member)
        #expect(bench.stream.viewerCount == 1)
        bench.end(2, 1)
        bench.source(4)
        #expect(bench.join("old", as: member) == member)
        let successor = StreamBench()
        successor.now = successor.now + .seconds(86_400)
        #expect(successor.join("old", as: member) == member)
        #expect(StreamBench(key: 9).join("old", as: member) == nil)
    }

    @Test("So does a client that has only ever been at the directory")
    func idle() throws {
        let client = try #require(StreamBench().join("fresh") { $0.idle = .viewer })
        #expect(StreamBench().join("old", as: client) { $0.idle = .viewer } == client)
    }

    @Test("A source with an expired token comes back to its own run, and starts no other")
    func expiredSource() throws {
        let bench = StreamBench()
        let source = try #require(bench.source(2))
        #expect(bench.source(4, token: "old source", as: source) == nil)
        #expect(bench.source(2, token: "old source", as: source) == source)
    }

    @Test("A leaf that leaves gives its slot to the next at once")
    func leave() {
        let bench = StreamBench()
        let source = bench.source(2)
        bench.join("fresh") { $0.forwards = false }
        bench.say(.leave(LeaveMessage()), bench.last)
        #expect(bench.parent(of: bench.join("fresh")) == source?.member)
    }

    @Test(
        "Members of a stream that has ended hold no slot in the next, whether they have gone or still linger",
        arguments: [true, false])
    func nextStream(haveGone: Bool) {
        let bench = StreamBench()
        bench.source(2)
        let former = [bench.join("fresh"), bench.join("fresh")]
        bench.end(2, 1)
        if haveGone {
            for connection: UInt32 in [2, 3] { bench.stream.disconnected(connection, now: bench.now) }
        }
        let waiting = bench.join("fresh")
        let source = bench.source(4)
        #expect(
            bench.parent(of: waiting) == source?.member && former.allSatisfy { bench.parent(of: $0) == nil })
        #expect(bench.parent(of: bench.join("old", as: former[1])) == waiting?.member)
    }

    @Test("A member that is back at a new coordinator before a new source is given a parent")
    func restarted() throws {
        let member = try #require(StreamBench().join("fresh"))
        let bench = StreamBench()
        bench.join("old", as: member) { $0.stripeReports = [StripeReport()] }
        bench.now = bench.now + .seconds(5)
        bench.stream.coordinator.advance(to: bench.now)
        #expect(bench.source(2)?.member == bench.parent(of: member))
    }

    @Test("Members and the directory learn where and when the run began")
    func origin() throws {
        let bench = StreamBench()
        bench.source(2)
        bench.say(
            .streamState(
                StreamStateMessage(epoch: 2, hasEnded: false, highestSequence: 70_500, keyPeriod: 1)), 1)
        bench.now = bench.now + .seconds(2)
        bench.join("fresh")
        let text = try #require(bench.sent[bench.last]?.first).text
        guard case .welcome(let welcome) = try ControlMessage(parsing: text.span.bytes) else {
            throw CancellationError()
        }
        #expect(welcome.origin == StreamOrigin(first: 70_000, ageMilliseconds: 2500))
        bench.join("fresh") { $0.idle = .cache }
        let told = DirectoryMessage.holders(
            try #require(bench.stream.takeDirectoryOutput(now: bench.now).last).message
        ).text
        guard case .holders(let state)? = try DirectoryMessage.parse(told.span.bytes) else {
            throw CancellationError()
        }
        #expect(state.first == 70_000 && state.ageMilliseconds == 2500)
    }
}
