import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import Glibc

/// The servers of a service: HTTP, RTMP, SRT and STUN.
///
/// A reload moves them in three steps. ``prepare(_:)`` opens the new ports, and may refuse. ``close(for:)`` closes the old
/// ones before the other settings apply, and ``open(_:)`` serves at the new ones after that. So no port is ever served
/// under the access rules of the other file.
final class ServicePorts {
    /// The ports that a service file needs, and that are not served yet.
    struct Move {
        fileprivate let configuration: ServiceConfiguration
        /// Each is `nil` where nothing changes, or where the file has no such port.
        fileprivate var http: TCPListener?
        fileprivate var rtmp: TCPListener?
        fileprivate var srt: SRTPort?
    }

    /// Clients are written to at this interval. A write costs about as much whatever its size.
    static let writeInterval = Nanoseconds.milliseconds(40)
    /// How long libsrt may take to close a port.
    private static let srtCloseTimeout = Nanoseconds.seconds(5)

    private let resources: ChannelResources
    private let directory: ChannelDirectory
    private let http: HTTPService
    private var listen: ListenAddress
    /// Each server stops when it is released.
    private var rtmp: (address: PublishAddress, server: RTMPServer)?
    private var srt: (address: PublishAddress, port: SRTPort, server: SRTServer)?
    /// The ports that libsrt has not closed yet, by their numbers.
    private var closingSRTPorts: [Int: SRTPort] = [:]
    /// `nil` while no page needs it.
    private var stun: Result<STUNResponder, StageError>?

    /// Serves at the ports of the service file that `directory` has.
    init(_ resources: ChannelResources, _ directory: ChannelDirectory) throws(PipelineError) {
        let configuration = directory.configuration
        self.resources = resources
        self.directory = directory
        listen = configuration.listen
        do {
            http = try HTTPService(
                at: listen, policy: ServicePorts.policy(of: configuration), handle: resources.server,
                loopCount: resources.threadLimit, writeInterval: ServicePorts.writeInterval,
                handler: Site(directory, publishing: resources.publishing.directory, server: resources.server)
            )
        } catch { throw PipelineError(error, at: nil) }
        try open(try prepare(configuration))
    }

    /// Where HTTP is served.
    var summary: String { "serving at \(listen.summary(port: http.port))" }

    private static func policy(of configuration: ServiceConfiguration) -> HTTPServer.Policy {
        HTTPServer.Policy(
            connectionLimit: HTTPService.connectionLimit(forClients: configuration.clientLimit),
            identity: configuration.http.identity, proxies: configuration.http.proxies)
    }

    /// Opens the ports that are new in `next`. Releasing the result closes them again.
    func prepare(_ next: ServiceConfiguration) throws(PipelineError) -> Move {
        // The kernel may overlook a conflict between two listeners that both replace a third.
        if let rtmp = next.publish.rtmp, next.listen.overlaps(rtmp.host ?? .any(.ipv6, port: rtmp.port)) {
            throw .usage("listen and publish.rtmp both have port \(rtmp.port); give each its own")
        }
        var move = Move(configuration: next)
        let keepsHTTP = next.listen.hasSocket(of: listen)
        let keepsRTMP = next.publish.rtmp == rtmp?.address
        let replaced = [keepsHTTP ? nil : http.server.listener, keepsRTMP ? nil : rtmp?.server.listener]
            .compactMap { $0 }
        do throws(StageError) {
            if next.listen != listen {
                move.http =
                    keepsHTTP
                    ? http.server.listener : try HTTPService.listen(at: next.listen, replacing: replaced)
            }
            if !keepsRTMP, let address = next.publish.rtmp {
                move.rtmp = try RTMPServer.listen(at: address, replacing: replaced)
            }
            if next.publish.srt != srt?.address, let address = next.publish.srt {
                // As at a start, SRT comes before STUN.
                if Int(address.port) == http.port { stun = nil }
                awaitClosing(of: Int(address.port))
                move.srt = try SRTServer.listen(at: address, replacing: srt?.port)
            }
        } catch { throw PipelineError(error, at: nil) }
        return move
    }

    /// Closes the ports that the file of `move` does not have, with their connections.
    func close(for move: Move) {
        let next = move.configuration
        if let listener = move.http {
            http.server.move(to: listener, policy: ServicePorts.policy(of: next))
            listen = next.listen
            stun = nil
        } else {
            http.server.policy = ServicePorts.policy(of: next)
        }
        if case .failure = stun { stun = nil }
        if let address = rtmp?.address, address != next.publish.rtmp {
            rtmp = nil
            resources.log.write(.info, "no longer accepting RTMP publishers at \(address)")
        }
        if let address = srt?.address, address != next.publish.srt {
            closingSRTPorts[Int(address.port)] = srt.take()?.port
            resources.log.write(.info, "no longer accepting SRT publishers and readers at \(address)")
        }
    }

    /// Serves at the new ports of `move`. This fails only when the system has no thread or descriptor left.
    func open(_ move: Move) throws(PipelineError) {
        let publish = move.configuration.publish
        let points = resources.publishing.directory
        if move.http != nil {
            do { try http.server.resume() } catch { throw PipelineError(.failure, error.message) }
            resources.log.write(.info, summary)
        }
        do throws(StageError) {
            if let listener = move.rtmp, let address = publish.rtmp {
                rtmp = (address, try RTMPServer(listener, directory: points))
                resources.log.write(.info, "accepting RTMP publishers at \(address)")
            }
            if let port = move.srt, let address = publish.srt {
                awaitClosing(of: Int(address.port))
                let server = try SRTServer(
                    port, at: address, channels: SRTDirectory(channels: directory), points: points,
                    gateway: resources.server)
                srt = (address, port, server)
                resources.log.write(.info, "accepting SRT publishers and readers at \(address)")
            }
        } catch { throw PipelineError(error, at: nil) }
    }

    /// A former SRT socket would take packets from a new socket at its port, or keep that from opening.
    private func awaitClosing(of number: Int) {
        closingSRTPorts = closingSRTPorts.filter(\.value.isOpen)
        guard let port = closingSRTPorts.removeValue(forKey: number) else { return }
        let deadline = MonotonicClock.now + ServicePorts.srtCloseTimeout
        while port.isOpen, MonotonicClock.now < deadline { usleep(10_000) }
    }

    /// A port that is taken is logged once, and tried again at the next reload.
    func updateSTUN(isNeeded: Bool) {
        guard isNeeded else { return stun = nil }
        if stun != nil { return }
        awaitClosing(of: http.port)
        do {
            stun = .success(try STUNResponder(beside: listen, port: http.port))
        } catch {
            stun = .failure(error)
            resources.log.write(.warning, error.message)
        }
    }

    /// Asks each loop of the HTTP server for a sign of life.
    func probeLoops(at now: Instant) -> [LivenessProbe] { http.server.probeLoops(at: now) }

    /// Closes the ports of publishers, with their connections.
    func closeIngest() {
        rtmp = nil
        srt = nil
    }
}
