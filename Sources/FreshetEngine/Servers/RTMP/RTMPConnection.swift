internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetRTMP

/// One client of an ``RTMPServer``: its socket, its session, and its publisher once it is admitted.
final class RTMPConnection {
    /// How long a client may take to begin publishing.
    static let setupTimeout = Nanoseconds.seconds(10)
    /// How long a refused client has to read the reason. An earlier close could reset the connection.
    private static let closeTimeout = Nanoseconds.seconds(1)
    /// Pings and acknowledgements are shorter.
    private static let controlByteLimit = 256
    private static let level: FLVLevel =
        FFmpegVersion.readsEnhancedFLV ? .enhanced : FFmpegVersion.readsHEVCInFLV ? .enhancedVideo : .classic

    let socket: TCPConnection
    /// When it is closed; `nil` while it publishes.
    private(set) var deadline: Instant?
    /// When it was accepted.
    let start: Instant
    private(set) var publisher: Publisher?
    /// The server does not watch it, because its publisher is full.
    var isPaused = false
    /// `nil` once it is refused.
    private var session: RTMPSession? = RTMPSession(level: level)
    private var hasPublished = false
    private let directory: PublishDirectory
    private let wakeup: Wakeup

    /// A client that has connected at `now`. Its publisher signals `wakeup`.
    init(_ socket: TCPConnection, directory: PublishDirectory, wakeup: Wakeup, now: Instant) {
        (self.socket, self.directory, self.wakeup) = (socket, directory, wakeup)
        (start, deadline) = (now, now + RTMPConnection.setupTimeout)
    }

    /// True when it has finished the handshake and is not refused.
    var isHandshakeComplete: Bool { session?.isHandshakeComplete ?? false }

    private var peer: Publisher.Peer {
        Publisher.Peer(protocolName: "rtmp", address: "\(socket.peer)", container: .flv)
    }

    /// Reads once, using `buffer`, and returns how many bytes; `nil` when the client has closed the connection.
    func read(using buffer: inout [UInt8], now: Instant) -> Int? {
        guard let count = socket.receive(into: &buffer) else { return nil }
        session?.receive(buffer[..<count])
        if count > RTMPConnection.controlByteLimit { publisher?.notePartialFrame() }
        do throws(RTMPError) {
            while let event = try session?.next() { handle(event, now: now) }
            forward()
            sendReply()
        } catch {
            forward()
            end(error.message)
            refuse("Refused: \(error.message).", now: now)
        }
        return count
    }

    /// Ends its publisher, or logs why it has none. `problem` is `nil` when the client has left by itself.
    func end(_ problem: String?) {
        if let publisher = publisher.take() { return publisher.end(problem) }
        guard let problem, session != nil, !hasPublished else { return }
        directory.refuse("the RTMP client at \(socket.peer)", because: problem)
    }

    private func handle(_ event: RTMPSession.Event, now: Instant) {
        switch event {
        case .publish(let path):
            let name = path.name { directory.point(of: $0) != nil }
            do throws(PublishPoint.Refusal) {
                publisher = try directory.admit(peer, to: name, key: path.key) { [wakeup] in wakeup.signal() }
                (deadline, hasPublished) = (nil, true)
                session?.accept()
            } catch {
                let isDenied = error == .denied
                refuse(
                    isDenied ? "The name or the stream key is wrong." : "The stream has another publisher.",
                    now: now)
            }
        case .unpublish:
            forward()
            publisher.take()?.finish()
            deadline = now + RTMPConnection.setupTimeout
        case .notice(let text): publisher?.warn(text)
        }
    }

    private func forward() {
        session?.flv.withUnsafeBytes { publisher?.write($0) }
        let isSmall = session?.flv.capacity ?? 0 <= Publisher.backPressureByteCount
        session?.flv.removeAll(keepingCapacity: isSmall)
    }

    private func sendReply() {
        guard let reply = session?.reply, !reply.isEmpty else { return }
        session?.reply = Array(reply.dropFirst(socket.send(reply)))
    }

    private func refuse(_ description: String, now: Instant) {
        session?.refuse(description)
        sendReply()
        socket.shutDown()
        (session, deadline) = (nil, now + RTMPConnection.closeTimeout)
    }
}
