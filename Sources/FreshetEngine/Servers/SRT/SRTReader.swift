internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// Sends a channel's stream to one SRT reader, from the ring of the channel's HTTP clients.
///
/// A reader that does not acknowledge is stalled. It gets no more of the stream until it does, and then goes on at the
/// newest keyframe.
final class SRTReader {
    /// What is sent in a turn beyond 1.5 times the stream's growth. A reader begins at a past keyframe, and a burst of all
    /// that has come since would overflow a low-bandwidth link.
    private static let catchUpByteCount = 4 * SRTSocket.messageByteCount
    /// How much longer than its latency a reader may take to acknowledge.
    private static let acknowledgeTimeout = Nanoseconds.seconds(1)
    /// A stalled reader gets a null packet at this interval. libsrt drops old packets only when it is given a new one,
    /// and a peer whose buffer was full acknowledges again only when a new one arrives.
    private static let probeInterval = Nanoseconds.seconds(1)
    /// One that stays stalled for so long is disconnected, as an HTTP client is.
    private static let stallTimeout = Nanoseconds.seconds(30)
    /// Just below the size of libsrt's send buffer.
    private static let unacknowledgedLimit = 8000
    /// A reader drops what it holds when the connection closes, so it gets its latency and this to play the end.
    private static let closeDelay = Nanoseconds.milliseconds(300)

    /// What a turn came to.
    enum Progress {
        /// The reader has all there is.
        case idle
        /// It needs another turn, also if the stream does not grow.
        case busy
        case ended
    }

    let admission: SRTAdmission
    let routes: StreamRoutes
    let permit: SRTPermit
    private let socket: SRTSocket
    private let client: StreamClient
    private let latency: Nanoseconds
    private let messageByteCount: Int
    private var streamByteCount: Int?
    /// Set while it is stalled.
    private var probeDeadline: Instant?
    private var stallEnd = Instant.zero
    private var closeDeadline: Instant?

    init(
        _ socket: SRTSocket, _ admission: SRTAdmission, routes: StreamRoutes, among channels: any SRTChannels
    ) {
        permit = admission.permit(in: channels)
        self.socket = socket
        self.admission = admission
        self.routes = routes
        let limit = channels.limit(forReaderOf: admission.id.channel, tokens: admission.tokens)
        client = routes.client(at: admission.address, reaching: limit)
        let terms = SRTTerms(socket, admission)
        latency = terms.latency
        messageByteCount = terms.messageByteCount
    }

    /// False while it waits for the channel's first packet.
    var hasBegun: Bool { streamByteCount != nil }

    /// Sends what is due, through `buffer`.
    func send(through buffer: UnsafeMutableRawBufferPointer, at now: Instant) -> Progress {
        if client.isAborted { return .ended }
        if let closeDeadline { return now < closeDeadline ? .busy : .ended }
        guard let total = client.streamByteCount else { return .idle }
        let growth = total - (streamByteCount ?? total)
        streamByteCount = total
        let (packetCount, duration) = socket.unacknowledged
        if probeDeadline != nil, packetCount == 0 {
            probeDeadline = nil
            client.skipAhead()
        } else if probeDeadline != nil || duration > latency + SRTReader.acknowledgeTimeout
            || packetCount >= SRTReader.unacknowledgedLimit
        {
            return probe(at: now)
        }
        var messageCount = min(
            (growth * 3 / 2 + SRTReader.catchUpByteCount) / messageByteCount,
            SRTReader.unacknowledgedLimit - packetCount)
        while messageCount > 0 {
            let part = buffer.prefix(min(messageCount, buffer.count / messageByteCount) * messageByteCount)
            switch client.read(into: UnsafeMutableRawBufferPointer(rebasing: part)) {
            case .later: return .idle
            case .end:
                closeDeadline = now + latency + SRTReader.closeDelay
                return .busy
            case .bytes(let count):
                for start in stride(from: 0, to: count, by: messageByteCount) {
                    let message = buffer[start..<min(count, start + messageByteCount)]
                    guard socket.send(UnsafeRawBufferPointer(rebasing: message)) else { return .ended }
                    messageCount -= 1
                }
            }
        }
        return .busy
    }

    private func probe(at now: Instant) -> Progress {
        if let probeDeadline, now < probeDeadline { return .busy }
        let isFirst = probeDeadline == nil
        if isFirst { stallEnd = now + SRTReader.stallTimeout } else if now >= stallEnd { return .ended }
        probeDeadline = now + SRTReader.probeInterval
        return isFirst || TSPacket.nullBytes.withUnsafeBytes(socket.send) ? .busy : .ended
    }
}
