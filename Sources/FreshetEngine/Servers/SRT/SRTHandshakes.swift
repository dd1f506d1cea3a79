internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetNet
internal import Glibc
internal import Synchronization

/// An SRT caller whose stream ID was accepted.
struct SRTAdmission: Sendable {
    let id: SRTStreamID
    let address: SocketAddress
    /// The passphrase that its handshake must prove.
    let passphrase: String?
    /// The packets that its receive buffer can hold.
    let packetCount: Int

    /// The caller as a publisher.
    var peer: Publisher.Peer {
        Publisher.Peer(protocolName: "srt", address: address.description, container: .transportStream)
    }

    /// The caller's permit as a reader of one of the `channels`.
    func permit(in channels: any SRTChannels) -> SRTPermit {
        channels.permit(forReaderOf: id.channel, tokens: tokens)
    }

    /// The token of a reader, if it has one.
    var tokens: [String] { id.secret.isEmpty ? [] : [id.secret] }

    /// What the log calls it.
    var name: String { id.mode == .publish ? peer.name : "the SRT reader at \(address)" }
}

/// Admits or refuses SRT callers by their stream IDs, and remembers them until their handshakes end.
///
/// An admission reserves nothing. libsrt checks the passphrase afterwards, and a caller that fails then must not have
/// displaced a publisher or started a channel.
final class SRTHandshakes: SRTAccessControl {
    private typealias Rejection = SRTListener.Rejection

    private struct State {
        var pending: [SRTSocket: (admission: SRTAdmission, start: Instant)] = [:]
        /// The caller that each thread of libsrt is answering, if it was admitted.
        var current: [pthread_t: SRTSocket] = [:]
        /// The connection of each channel's SRT publisher.
        var publishers: [String: SRTSocket] = [:]
    }

    /// libsrt completes a handshake right after the admission, or not at all.
    private static let timeout = Nanoseconds.seconds(5)
    /// A reader sends no stream. This is the least that libsrt allows.
    private static let readerPacketCount = 32

    private let channels: any SRTChannels
    private let points: PublishDirectory
    private let wake: @Sendable () -> Void
    private let state = Mutex(State())

    /// Admits to `channels` and their `points`, and calls `wake` after each admission.
    init(channels: any SRTChannels, points: PublishDirectory, wake: @escaping @Sendable () -> Void) {
        self.channels = channels
        self.points = points
        self.wake = wake
    }

    /// True while an admitted caller has not been taken.
    var hasPending: Bool { state.withLock { !$0.pending.isEmpty } }

    /// The admission of `socket`, whose handshake is complete.
    func take(_ socket: SRTSocket) -> SRTAdmission? {
        state.withLock { $0.pending.removeValue(forKey: socket)?.admission }
    }

    /// Forgets the callers whose handshakes have ended without a report.
    func expire(at now: Instant) {
        let expired = state.withLock { $0.pending.filter { now - $0.value.start > SRTHandshakes.timeout } }
        for socket in expired.keys {
            if let admission = take(socket) { refuse(admission, "its handshake did not complete") }
        }
    }

    /// Notes the connection of the SRT publisher of `channel`, or that it has none.
    func setPublisher(_ socket: SRTSocket?, of channel: String) {
        state.withLock { $0.publishers[channel] = socket }
    }

    /// The passphrase of `channel` now.
    func passphrase(of channel: String) -> String? {
        channels.srtChannel(channel)?.passphrase ?? channels.srtOptions.passphrase
    }

    func rejection(of socket: SRTSocket, at peer: MappedAddress, streamID: String) -> SRTListener.Rejection? {
        state.withLock { $0.current[pthread_self()] = nil }
        if channels.isStopping { return .unavailable }
        let address = SocketAddress(mapped: peer.high, peer.low, port: peer.port)
        let id: SRTStreamID
        do { id = try SRTStreamID.parse(streamID) } catch { return refuse(address, error) }
        let options = channels.srtOptions
        let packetCount = id.mode == .publish ? options.publisherPacketCount : SRTHandshakes.readerPacketCount
        let admission = SRTAdmission(
            id: id, address: address, passphrase: passphrase(of: id.channel), packetCount: packetCount)
        if let rejection = id.mode == .publish
            ? rejection(ofPublisher: admission) : rejection(ofReader: admission)
        {
            return rejection
        }
        guard
            socket.configure(
                passphrase: admission.passphrase, latency: options.latency, receivePacketCount: packetCount)
        else {
            return refuse(admission, "libsrt does not accept the connection's settings", as: .internalError)
        }
        state.withLock { state in
            state.pending[socket] = (admission, MonotonicClock.now)
            state.current[pthread_self()] = socket
        }
        wake()
        return nil
    }

    func handshakeFailed(reason: String?) {
        // libsrt also refuses callers without the callback. The last one admitted is connected then.
        guard let socket = state.withLock({ $0.current.removeValue(forKey: pthread_self()) }),
            !socket.isConnected,
            let admission = take(socket)
        else { return }
        refuse(admission, reason ?? "its handshake failed")
    }

    private func rejection(ofPublisher admission: SRTAdmission) -> Rejection? {
        // A publisher that has closed its connection keeps the channel only until its last packets are due.
        let isLeaving = state.withLock { $0.publishers[admission.id.channel] }?.isConnected == false
        do {
            try points.check(
                admission.peer, to: admission.id.channel, key: admission.id.secret, isNext: isLeaving)
            return nil
        } catch { return error == .denied ? .forbidden : .conflict }
    }

    private func rejection(ofReader admission: SRTAdmission) -> Rejection? {
        // This comes first, so that a closed service does not tell which channels it has.
        let permit = admission.permit(in: channels)
        if let refusal = permit() { return refuse(admission, refusal, as: .forbidden) }
        // The name is not logged: it may be a key in the wrong place.
        guard let channel = channels.srtChannel(admission.id.channel) else {
            return refuse(admission, "its stream ID names no channel", as: .notFound)
        }
        guard channel.servesReaders else {
            return refuse(admission, "the channel has no HTTP output, so it has no readers", as: .notFound)
        }
        if channel.isConfidential, admission.passphrase == nil {
            return refuse(
                admission, "the channel has a secret, so its readers need an srt-passphrase", as: .forbidden)
        }
        if let problem = channel.streamProblem { return refuse(admission, problem, as: .unavailable) }
        return channel.routes.refusal(of: admission.address).map { refuse(admission, $0, as: .overload) }
    }

    /// Logs that the caller of `admission` is refused.
    func refuse(_ admission: SRTAdmission, _ reason: String) {
        let channel = channels.srtChannel(admission.id.channel) == nil ? nil : admission.id.channel
        if admission.id.mode == .publish {
            return points.refuse(admission.peer, of: admission.id.channel, reason)
        }
        points.log.addRefusal("refused \(admission.name): \(reason)", channel: channel)
    }

    private func refuse(_ admission: SRTAdmission, _ reason: String, as rejection: Rejection) -> Rejection {
        refuse(admission, reason)
        return rejection
    }

    private func refuse(_ address: SocketAddress, _ problem: SRTStreamID.Problem) -> Rejection {
        let help = "use publish:CHANNEL:KEY or read:CHANNEL"
        let (reason, rejection): (String, Rejection) =
            switch problem {
            case .missing: ("it gave no stream ID; \(help)", .badRequest)
            case .malformed: ("its stream ID has an unknown form; \(help)", .badRequest)
            case .unsupportedMode: ("m in its stream ID must be publish or request", .badMode)
            case .unsupportedType: ("t in its stream ID must be stream", .unsupportedMedia)
            }
        points.refuse("the SRT caller at \(address)", because: reason)
        return rejection
    }
}
