package import FreshetCore
internal import FreshetWire

/// Serves a store to the clients that have an admission token, in turns and within one rate limit for all of them.
///
/// The store is read only as fast as a client's socket drains, so a slow client costs no memory.
package final class FeedServer {
    private struct Client {
        /// The epoch that its admission token was good for. A token does not expire on an open connection.
        var epoch: UInt32?
        var answer: FeedAnswer?
        /// Its last request was for packets that were still to come.
        var follows = false
        /// It is closed when it has not requested or taken anything by then.
        var deadline: Instant
    }

    /// The default rate limit, in streams.
    private static let streamCount = 4
    /// The default limit is at least this, in bytes a second: 4 Mbit/s.
    private static let leastRate = 500_000
    /// Bytes that may wait for one client.
    private static let queueLimit = 128 * 1024
    /// What a search for a keyframe is charged, in bytes.
    private static let seekCost = 32 * 1024
    private static let admissionTimeout = Nanoseconds.seconds(5)
    private static let idleTimeout = Nanoseconds.seconds(120)
    /// An admission token is good for so many key periods after its own.
    private static let keyPeriodLimit: UInt32 = 2

    /// Packets sent.
    package private(set) var servedCount = 0
    /// Something waits for the rate limit or for a socket.
    package private(set) var isBacklogged = false
    private let port: any FeedPort
    private let key: SipKey
    /// In bytes a second; `nil` for the default.
    private let givenRate: Int?
    private var clients: [UInt32: Client] = [:]
    /// The connections in the order of their turns.
    private var turns: [UInt32] = []
    private var tokens = 0
    private var filledAt = Instant.zero

    /// A feed at `port` that takes admission tokens under `key`, and sends at most `bitRate`; `nil` for the default.
    package init(_ port: any FeedPort, key: SipKey, bitRate: Int?) {
        self.port = port
        self.key = key
        givenRate = bitRate.map { max(1, $0 / 8) }
    }

    /// Clients that have shown an admission token.
    package var clientCount: Int { clients.values.count { $0.epoch != nil } }

    /// Takes requests and sends what the limits allow. `streamRate` is in bytes a second.
    package func run(_ store: any PacketArchive, _ state: CacheState, streamRate: Int, now: Instant) {
        let rate = givenRate ?? max(FeedServer.leastRate, FeedServer.streamCount * streamRate)
        while let event = port.next() {
            switch event {
            case .opened(let number):
                clients[number] = Client(deadline: now + FeedServer.admissionTimeout)
                turns.append(number)
            case .closed(let number): forget(number)
            case .message(let number, let text):
                // A tenth stays free, so that a follower that has fallen behind can catch up.
                let followerLimit = max(1, rate / 10 * 9 / max(1, streamRate))
                take(text, from: number, keyPeriod: state.keyPeriod, followerLimit: followerLimit, now: now)
            }
        }
        for number in turns where clients[number]?.deadline ?? now <= now {
            close(number, "it has been idle too long")
        }
        let microseconds = Int(min(now - filledAt, .milliseconds(100)).count / 1000)
        tokens = min(rate / 10 + 1, tokens + Int(Int128(rate) * Int128(microseconds) / 1_000_000))
        filledAt = now
        isBacklogged = false
        var idleCount = 0
        while idleCount < turns.count, tokens > 0 {
            turns.append(turns.removeFirst())
            idleCount =
                send(to: turns[turns.count - 1], from: store, state, now: now) ? 0 : idleCount + 1
        }
        if tokens <= 0, !turns.isEmpty { isBacklogged = true }
    }

    private func take(
        _ text: [UInt8], from number: UInt32, keyPeriod: UInt32, followerLimit: Int, now: Instant
    ) {
        guard var client = clients[number] else { return }
        let request: FeedRequest
        let span = text.span
        do { request = try FeedRequest(parsing: unsafe span.bytes) } catch {
            return close(number, "\(error)")
        }
        guard client.answer == nil else { return close(number, "a request is open already") }
        if client.epoch != request.epoch {
            guard let admissionToken = request.admissionToken, admissionToken.isGenuine(key: key),
                admissionToken.epoch == request.epoch,
                keyPeriod &- admissionToken.keyPeriod <= FeedServer.keyPeriodLimit
            else { return close(number, "the ticket is not valid") }
        }
        let follows = request.waitMilliseconds > 0
        if follows, !client.follows, clients.values.count(where: \.follows) >= followerLimit {
            return close(number, "it serves as many viewers as its --serve-rate allows")
        }
        client = Client(
            epoch: request.epoch, answer: FeedAnswer(request, now: now), follows: follows,
            deadline: now + FeedServer.idleTimeout)
        clients[number] = client
    }

    /// Sends one message; false when there is none or no space.
    private func send(to number: UInt32, from store: any PacketArchive, _ state: CacheState, now: Instant)
        -> Bool
    {
        guard var answer = clients[number]?.answer else { return false }
        guard port.queuedByteCount(of: number) < FeedServer.queueLimit else {
            isBacklogged = true
            return false
        }
        guard let message = answer.next(from: store, state, now: now) else { return false }
        port.send(message, to: number)
        tokens -= message.count + (answer.request.backMilliseconds == nil ? 0 : FeedServer.seekCost)
        servedCount += answer.packetCount
        clients[number]?.answer = answer.isFinished ? nil : answer
        clients[number]?.deadline = now + FeedServer.idleTimeout
        return true
    }

    private func close(_ number: UInt32, _ reason: String) {
        port.refuse(number, because: reason)
        forget(number)
    }

    private func forget(_ number: UInt32) {
        clients[number] = nil
        turns.removeAll { $0 == number }
    }
}
