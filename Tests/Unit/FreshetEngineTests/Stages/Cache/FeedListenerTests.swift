import FreshetCore
import FreshetNet
import FreshetOverlay
import FreshetWire
import TestSupport
import Testing

@testable import FreshetEngine

/// A feed on the loopback, in virtual time, and one client.
private final class FeedBench {
    let key = SipKey(low: 1, high: 2)
    var now = Instant.zero + .seconds(1)
    private let scratch: Scratch
    private let store: PacketStore
    private let control: ControlServer
    private let server: FeedServer
    private let connection: FeedConnection

    init(bitRate: Int? = nil) throws {
        scratch = try Scratch()
        store = try PacketStore(at: scratch.file("cache"))
        store.add(Array(100..<300) + [400])
        let listener = try FeedListener(
            at: .any(.ipv4, port: 0), isDualStack: true, certificate: .kept(in: scratch.file("state")))
        control = listener.server
        server = FeedServer(listener, key: key, bitRate: bitRate)
        connection = try FeedConnection()
    }

    func admissionToken(epoch: UInt32 = 2, keyPeriod: UInt32 = 10, key: SipKey? = nil) -> AdmissionToken {
        AdmissionToken(
            epoch: epoch, parent: .none, child: .none, stripes: [], backupStripes: [], keyPeriod: keyPeriod,
            serial: 0,
            key: key ?? self.key)
    }

    /// Asks for packets 0 to 349. Time passes only while the server waits for its rate limit.
    func fetch(_ admissionToken: AdmissionToken?, by family: SocketAddress.Family = .ipv4) throws -> (
        numbers: [Int64], done: FeedDone?, failure: String?
    ) {
        var request = FeedRequest(epoch: 2)
        (request.admissionToken, request.ranges) = (admissionToken, RangeSet(0..<350))
        let holder = Holder(
            address: SocketAddress.loopback(family, port: UInt16(control.port)).peerAddress, pin: control.pin,
            admissionToken: self.admissionToken(), holding: Holding(epoch: 2, first: 0, last: 0),
            isSource: false)
        connection.send(request, to: holder)
        var (numbers, done, failure): ([Int64], FeedDone?, String?) = ([], nil, nil)
        try wait {
            var state = CacheState()
            state.keyPeriod = 10
            server.run(store, state, streamRate: 0, now: now)
            if server.isBacklogged { now = now + .milliseconds(100) }
            while let event = connection.next() {
                guard case .message(let message) = event else {
                    failure = "\(event)"
                    break
                }
                if message.first != 0 { done = try FeedDone(parsing: message.span.bytes) }
                var offset = 0
                while done == nil, let record = FeedRecord(parsing: message.span.bytes, at: offset) {
                    numbers.append(record.number)
                    offset = record.packet.upperBound
                }
            }
            return done != nil || failure != nil
        }
        return (numbers, done, failure)
    }
}

struct FeedListenerTests {
    @Test func `a feed without a host takes IPv4`() throws { try expectFeed(by: .ipv4) }

    @Test func `a feed without a host takes IPv6, on the IPv6 loopback`() throws { try expectFeed(by: .ipv6) }

    private func expectFeed(by family: SocketAddress.Family) throws {
        let bench = try FeedBench()
        #expect(try bench.fetch(bench.admissionToken(), by: family).numbers == Array(100..<300))
    }

    @Test("Nothing is served without an admission token, or with one of another holder, epoch or time")
    func admissionTokens() throws {
        let bench = try FeedBench()
        for admissionToken in [
            nil, bench.admissionToken(key: SipKey(low: 9, high: 9)), bench.admissionToken(epoch: 4),
            bench.admissionToken(keyPeriod: 7),
        ] {
            let answer = try bench.fetch(admissionToken)
            #expect(answer.numbers.isEmpty && answer.failure?.contains("the ticket is not valid") == true)
        }
        let answer = try bench.fetch(bench.admissionToken(keyPeriod: 8))
        #expect(answer.numbers == Array(100..<300) && answer.done == FeedDone(last: 400, next: 400))
    }

    @Test("Serving keeps to its rate")
    func rate() throws {
        // 200 records of 210 bytes take 3.4 s.
        let bench = try FeedBench(bitRate: 100_000)
        let start = bench.now
        #expect(try bench.fetch(bench.admissionToken()).numbers.count == 200)
        #expect(bench.now - start >= .seconds(3))
    }
}
