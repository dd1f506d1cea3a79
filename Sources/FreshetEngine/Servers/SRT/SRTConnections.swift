internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetNet

/// The publishers and readers of the SRT port. Only the server's thread uses it.
final class SRTConnections {
    /// So many messages of each publisher are read in a turn, so that readers get theirs too.
    private static let messageLimit = 4096
    /// How often the connections are compared with their channels' settings.
    private static let reviewInterval = Nanoseconds.seconds(1)

    private let listener: SRTListener
    private let handshakes: SRTHandshakes
    private let channels: any SRTChannels
    private let points: PublishDirectory
    private let buffer = UnsafeMutableRawBufferPointer.allocate(
        byteCount: 32 * SRTSocket.messageByteCount, alignment: 16)
    private var publishers: [SRTSocket: SRTPublisher] = [:]
    /// Publishers that wait until the last packets of the one before them are read.
    private var successors: [(socket: SRTSocket, admission: SRTAdmission)] = []
    private var readers: [SRTSocket: SRTReader] = [:]
    private var reviewDeadline = Instant.zero

    init(
        _ listener: SRTListener, _ handshakes: SRTHandshakes, channels: any SRTChannels,
        points: PublishDirectory
    ) {
        self.listener = listener
        self.handshakes = handshakes
        self.channels = channels
        self.points = points
    }

    deinit {
        for publisher in publishers.values { publisher.publisher.end("the port is closed") }
        for socket in Array(publishers.keys) + readers.keys + successors.map(\.socket) { socket.close() }
        buffer.deallocate()
    }

    /// True while a reader has a stream, whose end it has not played yet.
    var isSending: Bool { readers.values.contains(where: \.hasBegun) }

    /// Does what is due. Returns false when nothing more is, until a stream grows or a caller is admitted.
    func turn(at now: Instant) -> Bool {
        if handshakes.hasPending { accept(at: now) }
        receive(at: now)
        var isBusy = !publishers.isEmpty || handshakes.hasPending
        for (socket, reader) in readers {
            if let refusal = reader.permit() {
                disconnect(reader, at: socket, because: refusal)
                continue
            }
            switch reader.send(through: buffer, at: now) {
            case .idle: break
            case .busy: isBusy = true
            case .ended: close(socket)
            }
        }
        if now >= reviewDeadline {
            reviewDeadline = now + SRTConnections.reviewInterval
            review()
        }
        return isBusy
    }

    private func accept(at now: Instant) {
        while let socket = listener.accept() {
            guard let admission = handshakes.take(socket) else {
                socket.close()
                continue
            }
            if let refusal = SRTTerms(socket, admission).refusal {
                handshakes.refuse(admission, refusal)
                socket.close()
            } else if admission.id.mode == .publish {
                addPublisher(socket, admission, at: now)
            } else {
                addReader(socket, admission)
            }
        }
        handshakes.expire(at: now)
    }

    private func addPublisher(_ socket: SRTSocket, _ admission: SRTAdmission, at now: Instant) {
        let name = admission.id.channel
        if publishers.values.contains(where: { $0.admission.id.channel == name && !$0.socket.isConnected }) {
            return successors.append((socket, admission))
        }
        // Each turn looks at every publisher, so none has to wake the server.
        guard
            let publisher = try? points.admit(
                admission.peer, to: name, key: admission.id.secret, wakeServer: {})
        else { return socket.close() }
        let connection = SRTPublisher(socket, admission, publisher: publisher, log: points.log)
        publishers[socket] = connection
        handshakes.setPublisher(socket, of: name)
        listener.watch(socket, true)
        if !socket.isConnected { noteEnd(of: socket, at: now) }
    }

    private func addReader(_ socket: SRTSocket, _ admission: SRTAdmission) {
        guard let routes = channels.srtChannel(admission.id.channel)?.routes else { return socket.close() }
        // Callers that were admitted together may be too many.
        if let refusal = routes.refusal(of: admission.address) {
            handshakes.refuse(admission, refusal)
            return socket.close()
        }
        readers[socket] = SRTReader(socket, admission, routes: routes, among: channels)
        channels.demand(channel: admission.id.channel)
        listener.watch(socket, true)
        if !socket.isConnected { close(socket) }
    }

    private func receive(at now: Instant) {
        // One message at a time: a read that finds nothing costs libsrt an exception.
        for _ in 0..<SRTConnections.messageLimit {
            let wasReady = listener.forEachReady { socket in
                // What a reader sends is discarded.
                let reception = publishers[socket]?.receive(through: buffer) ?? socket.receive(into: buffer)
                if reception == .broken { noteEnd(of: socket, at: now) }
            }
            if !wasReady { break }
        }
        var hasClosed = false
        for (socket, publisher) in publishers where !publisher.finishTurn(through: buffer, at: now) {
            close(socket)
            hasClosed = true
        }
        guard hasClosed else { return }
        let waiting = successors
        successors = []
        for (socket, admission) in waiting { addPublisher(socket, admission, at: now) }
    }

    private func noteEnd(of socket: SRTSocket, at now: Instant) {
        guard let publisher = publishers[socket] else { return close(socket) }
        listener.watch(socket, false)
        publisher.beginDraining(at: now)
    }

    private func close(_ socket: SRTSocket) {
        if let name = publishers.removeValue(forKey: socket)?.admission.id.channel {
            handshakes.setPublisher(publishers.first { $0.value.admission.id.channel == name }?.key, of: name)
        }
        readers[socket] = nil
        listener.watch(socket, false)
        socket.close()
    }

    /// Disconnects those whose passphrase is no longer their channel's, and readers that wait for a stream in vain.
    private func review() {
        func isOutdated(_ admission: SRTAdmission) -> Bool {
            channels.srtChannel(admission.id.channel) != nil
                && admission.passphrase != handshakes.passphrase(of: admission.id.channel)
        }
        for connection in publishers.values where isOutdated(connection.admission) {
            connection.publisher.end("the passphrase has changed")
        }
        for (socket, reader) in readers {
            let channel = channels.srtChannel(reader.admission.id.channel)
            var problem = isOutdated(reader.admission) ? "the passphrase has changed" : nil
            if reader.admission.passphrase == nil,
                channel?.isConfidential == true
            {
                problem = "the channel has a secret now"
            }
            if problem == nil, !reader.hasBegun {
                problem =
                    channel?.routes === reader.routes
                    ? channel?.streamProblem : "the channel was changed or removed"
            }
            if let problem { disconnect(reader, at: socket, because: problem) }
        }
    }

    private func disconnect(_ reader: SRTReader, at socket: SRTSocket, because problem: String) {
        points.log.addRefusal(
            "\(reader.admission.name) was disconnected: \(problem)", channel: reader.admission.id.channel)
        close(socket)
    }
}
