internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetRTMP
internal import Synchronization

/// The input `rtmp://ADDRESS:PORT/APP/KEY?listen=1`: a server with one stream. Its port stays open between publishers.
final class RTMPListener {
    /// Ends the input's wait when the log has a message. The point holds the log, so this must not hold the point.
    private final class Waker: Sendable {
        struct Target { weak var point: PublishPoint? }
        let target = Mutex(Target())
    }

    static let defaultPort: UInt16 = 1935

    /// What the input reads. Its location is the URL without the key.
    let point: PublishPoint
    private let address: PublishAddress
    private let directory: PublishDirectory
    private var server: RTMPServer?

    /// The listener that `options` name, whose stream they then read; `nil` when they name none. Opens no port.
    static func attach(to options: inout MediaInput.Options) throws(StageError) -> RTMPListener? {
        let locations = [options.location] + options.furtherLocations
        guard let url = locations.first(where: URLParts.isRTMPListener) else { return nil }
        guard locations.count == 1 else { throw .usage("an RTMP listener cannot be one of several inputs") }
        let listener = try RTMPListener(URLParts(url))
        (options.location, options.publishPoint) = (listener.point.location, listener.point)
        return listener
    }

    private init(_ url: URLParts) throws(StageError) {
        let path = RTMPPath(String(url.path))
        guard !path.key.isEmpty, url.user == nil else {
            throw .usage("an RTMP listener needs a path with a key, such as /live/KEY, and no user name")
        }
        SafeText.learn(secret: path.key)
        address = try PublishAddress(host: url.host, port: url.port(from: 1) ?? RTMPListener.defaultPort)
        let waker = Waker()
        directory = PublishDirectory(
            log: PublishLog { waker.target.withLock { $0.point }?.endWait() },
            location: "rtmp://\(address)/\(path.name)/***?listen=1")
        directory.setStreams([path.name: path.key])
        guard let point = directory.point(of: path.name) else {
            throw .failure(directory.log.take().first?.text ?? "cannot listen for RTMP")
        }
        waker.target.withLock { $0.point = point }
        self.point = point
    }

    /// True while its port is open.
    var isListening: Bool { server != nil }

    /// Opens the port, unless it is open.
    func listen() throws(StageError) {
        if isListening { return }
        server = try RTMPServer(at: address, directory: directory)
        directory.log.add(.info, "waiting for a publisher at \(point.location)")
    }

    /// Reports what has happened to publishers.
    func report(to context: inout StageContext) {
        guard point.takeWaitRequest() else { return }
        for line in directory.log.take() { context.report(.notice(line.text)) }
    }
}
